// STROM_INDEX_LOOKUP: the rows with given values in the columns of a secondary index.
// STROM_INDEX_STATUS: whether the indexes of buckets are complete.
#include "server/tablet/indexes.h"

#include <algorithm>

#include "kv/indexes.h"
#include "model/table_index.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/index.pb.h"
#include "server/core/handlers.h"
#include "server/tablet/buckets.h"
#include "server/tablet/keyed.h"

namespace strom::server {

using async::Task;

namespace {

constexpr int kMaxIndexLookupBuckets = 1024;
constexpr int kMaxIndexStatusBuckets = 10'000;
constexpr int kMaxIndexPrefixes = 16'384;
constexpr int32_t kMaxIndexPageBytes = 16 << 20;

struct IndexLookupPart {
  model::TableBucket bucket;
  RoutingCount routing;
  kv::IndexQuery query;
};

struct IndexStatusPart {
  model::TableBucket bucket;
};

Status check_index_request_size(std::string_view what, int count, int limit) {
  if (count <= limit) return {};
  return make_error(ErrorCode::kInvalidConfig, "the request has {} {}, the limit is {}; split it", count,
                    what, limit);
}

Result<kv::IndexQuery> index_query_of(const proto::IndexLookupRequest& request) {
  STROM_TRY(check_index_request_size("buckets", request.buckets_size(), kMaxIndexLookupBuckets));
  STROM_TRY(check_index_request_size("prefixes", request.prefixes_size(), kMaxIndexPrefixes));
  const auto columns = static_cast<size_t>(request.column_ids_size());
  if (columns == 0 || columns > model::kMaxIndexColumns) {
    return make_error(ErrorCode::kInvalidConfig, "the index has {} columns, expected 1 to {}", columns,
                      model::kMaxIndexColumns);
  }
  std::vector<std::string> prefixes(request.prefixes().begin(), request.prefixes().end());
  for (const std::string& prefix : prefixes) {
    if (!prefix.empty() && prefix.size() % format::kIndexHashSize == 0 &&
        prefix.size() <= columns * format::kIndexHashSize && prefix.size() == prefixes.front().size())
      continue;
    return make_error(ErrorCode::kInvalidConfig,
                      "invalid prefix of {} bytes: expected the same 1 to {} hashes of {} bytes in each",
                      prefix.size(), columns, format::kIndexHashSize);
  }
  std::ranges::sort(prefixes);
  prefixes.erase(std::unique(prefixes.begin(), prefixes.end()), prefixes.end());
  const int32_t bytes = request.has_max_bytes() ? request.max_bytes() : kMaxIndexPageBytes;
  return kv::IndexQuery{.columns = kv::ColumnIds(request.column_ids().begin(), request.column_ids().end()),
                        .prefixes = std::make_shared<const std::vector<std::string>>(std::move(prefixes)),
                        .max_bytes = static_cast<size_t>(std::clamp(bytes, 0, kMaxIndexPageBytes) /
                                                         std::max(request.buckets_size(), 1))};
}

Task<Result<kv::IndexPage>> look_up_by_index(TabletShard& shard, IndexLookupPart part) {
  const auto replica = STROM_CO_TRY(shard.replicas.find_existing(part.bucket));
  const async::Instant began = replica->loop().now();
  STROM_CO_TRY(check_routing(shard, *replica, part.routing));
  STROM_CO_TRY(check_not_behind_lake(*replica));
  const auto tablet = STROM_CO_TRY(co_await replica->caught_up_kv());
  kv::IndexPage page = STROM_CO_TRY(co_await tablet->index_lookup(std::move(part.query)));
  count_lookup(*replica, began, kv::PrefixTotals{.rows = page.values.size(), .bytes = page.bytes});
  replica->table_traffic().indexes.add({.lookups = 1,
                                        .scans = page.scanned ? 1 : 0,
                                        .entries_read = page.entries_read,
                                        .rows_read = page.rows_read});
  co_return page;
}

Task<Result<proto::IndexLookupResponse>> index_lookup(Services& services, rpc::RequestContext context,
                                                      proto::IndexLookupRequest request) {
  const model::TableId table(request.table_id());
  const kv::IndexQuery query = STROM_CO_TRY(index_query_of(request));
  std::vector<IndexLookupPart> parts;
  for (const proto::PbIndexLookupBucket& asked : request.buckets()) {
    parts.push_back({rpc::table_bucket(table, asked), routing_count_of(asked), query});
    parts.back().query.from_key = asked.from_key();
    parts.back().query.scan = asked.scan();
  }
  auto pages = co_await on_owners(services, context, std::move(parts), &look_up_by_index);
  proto::IndexLookupResponse response;
  for (Result<kv::IndexPage>& page : pages) {
    proto::PbIndexPage& entry = *response.add_buckets();
    if (!page.ok()) {
      const Error error = services.metadata().with_table_name(std::move(page).error(), table);
      entry.set_error_code(static_cast<int32_t>(error.code));
      entry.set_error_message(error.message);
      continue;
    }
    for (std::string& value : page->values) entry.add_values(std::move(value));
    if (page->next_key) entry.set_next_key(*page->next_key);
    if (page->scanned) entry.set_scanned(true);
  }
  co_return response;
}

Task<Result<proto::PbBucketIndexes>> bucket_indexes(TabletShard& shard, IndexStatusPart part) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(part.bucket));
  const auto tablet = STROM_CO_TRY(replica->kv());
  proto::PbBucketIndexes entry;
  rpc::set_bucket(entry, part.bucket);
  if (tablet->indexes() == nullptr) co_return entry;
  for (const auto& [columns, index] : tablet->indexes()->all()) {
    if (!index->is_wanted()) continue;
    proto::PbIndexState& state = *entry.add_indexes();
    for (const int32_t column : columns) state.add_column_ids(column);
    state.set_complete(index->is_complete());
    state.set_bytes(static_cast<int64_t>(index->size_bytes()));
    if (!index->error().empty()) state.set_error(index->error());
  }
  co_return entry;
}

Task<Result<proto::IndexStatusResponse>> index_status(Services& services, rpc::RequestContext context,
                                                      proto::IndexStatusRequest request) {
  STROM_CO_TRY(check_index_request_size("buckets", request.buckets_size(), kMaxIndexStatusBuckets));
  std::vector<IndexStatusPart> parts;
  for (const proto::PbIndexLookupBucket& asked : request.buckets())
    parts.push_back({rpc::table_bucket(model::TableId(request.table_id()), asked)});
  auto entries = co_await on_owners(services, context, std::move(parts), &bucket_indexes);
  proto::IndexStatusResponse response;
  for (Result<proto::PbBucketIndexes>& entry : entries) {
    if (entry.ok()) *response.add_buckets() = *std::move(entry);
  }
  co_return response;
}

}  // namespace

void serve_indexes(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kIndexLookup>(dispatcher, services, index_lookup);
  serve_with<rpc::ApiKey::kIndexStatus>(dispatcher, services, index_status);
}

}  // namespace strom::server
