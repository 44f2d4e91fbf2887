// LOOKUP: the rows of keys, and rows for the keys that have none if the client wants that.
#include "rpc/messages/lookup.h"

#include "rpc/typed.h"
#include "server/core/client_errors.h"
#include "server/core/handlers.h"
#include "server/tablet/buckets.h"
#include "server/tablet/historical.h"
#include "server/tablet/keyed.h"
#include "server/tablet/writes.h"

namespace strom::server {

using async::Task;
using rpc::LookupRequest;
using rpc::LookupResponse;

namespace {

struct LookupPart {
  model::TableBucket bucket;
  std::vector<Slice> keys;
  rpc::ApiVersion version;
  std::optional<WriteTerms> insert;  // of keys that have no row
  RoutingCount routing;
  std::shared_ptr<const HistoricalTarget> historical;
  bool may_be_misrouted;
};

Task<Result<kv::StoredValues>> look_up_keys(TabletShard& shard, LookupPart part) {
  auto replica = STROM_CO_TRY(find_keyed(shard, part.bucket, part.version, part.routing));
  const async::Instant began = replica->loop().now();
  kv::StoredValues values;
  if (part.historical) {
    if (part.insert) {
      co_return make_error(
          ErrorCode::kInvalidTable,
          "insert-if-not-exists is not supported for the historical partition of {}; upsert the rows",
          replica->path().path);
    }
    values = STROM_CO_TRY(co_await look_up_historical(shard, replica, part.historical, std::move(part.keys)));
  } else if (part.insert) {
    uint64_t bytes = 0;
    for (const Slice& key : part.keys) bytes += key.size();
    STROM_CO_TRY(take_room(shard, *replica, bytes));
    values = STROM_CO_TRY(
        co_await replica->lookup_or_insert(std::move(part.keys), part.insert->acks, part.insert->deadline));
  } else {
    STROM_CO_TRY(check_not_behind_lake(*replica));
    auto tablet = STROM_CO_TRY(co_await replica->caught_up_kv());
    if (part.may_be_misrouted) count_misrouted_keys(*replica, *tablet->table(), part.keys);
    values = STROM_CO_TRY(co_await tablet->lookup(std::move(part.keys)));
  }
  count_lookup(*replica, began, values);
  co_return values;
}

// Nothing when the request only reads.
Result<std::optional<WriteTerms>> insert_terms(const Services& services, const rpc::RequestContext& context,
                                               const LookupRequest& request) {
  if (!request.insert_if_not_exists.value_or(false)) return std::optional<WriteTerms>();
  if (!request.acks || !request.timeout) {
    return make_error(ErrorCode::kUnknownServerError,
                      "a lookup with insert_if_not_exists needs acks and timeout_ms");
  }
  return std::optional(STROM_TRY(accept_write(services, context, *request.acks, *request.timeout)));
}

Task<Result<LookupResponse>> lookup(Services& services, rpc::RequestContext context, LookupRequest request) {
  const auto insert = STROM_CO_TRY(insert_terms(services, context, request));
  LookupResponse response;
  std::vector<LookupPart> parts;
  for (auto& bucket : request.buckets) {
    response.buckets.push_back({.partition = bucket.partition,
                                .bucket = bucket.bucket,
                                .original_partition_name = bucket.original_partition_name});
    parts.push_back({{request.table, bucket.partition, bucket.bucket},
                     std::move(bucket.keys),
                     context.version,
                     insert,
                     bucket.routing_bucket_count,
                     historical_target(services, context, bucket.original_partition_name),
                     !routes_like_java(*context.connection)});
  }
  auto found = co_await on_owners(services, context, std::move(parts), look_up_keys);
  if (insert && must_confirm_write(services)) co_await confirm_writes(services, found);
  services.tablet().requests.lookup.count(found);
  for (size_t i = 0; i < found.size(); ++i) {
    if (found[i].ok()) {
      response.buckets[i].values = std::move(*found[i]);
    } else {
      response.buckets[i].error =
          error_for_lookup(services.metadata().with_table_name(std::move(found[i]).error(), request.table),
                           client_kind(context, request.buckets));
    }
  }
  co_return response;
}

}  // namespace

void serve_lookup(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve_as<LookupRequest, LookupResponse>(
      dispatcher, rpc::ApiKey::kLookup, [&services](rpc::RequestContext context, LookupRequest request) {
        return lookup(services, std::move(context), std::move(request));
      });
}

}  // namespace strom::server
