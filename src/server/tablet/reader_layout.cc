#include "server/tablet/reader_layout.h"

#include <algorithm>

#include "model/schema_mapping.h"
#include "server/metadata/cached_reads.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

Status check_reader_layout(const MetadataCache& metadata, model::TableId table, const FetchOrigin& origin) {
  if (origin.schema) return {};
  const MetadataCache::Table* known = metadata.find(table);
  if (known == nullptr || !known->layout_changed || *known->layout_changed <= origin.connected) return {};
  return make_error(
      ErrorCode::kInvalidColumnProjection,
      "the column layout of table {} changed after this connection was opened (the schema ID is "
      "now {}); open a new connection and a new table handle, and plan Flink jobs again",
      known->info->path, known->info->schema_id);
}

const MetadataCache::Table* LayoutVerifier::unverified(async::Instant connected,
                                                       const rpc::FetchLogRequest::Table& table) const {
  if (table.reader_schema) return nullptr;
  const MetadataCache::Table* known = services_.metadata().find(table.table);
  if (known == nullptr || known->info->custom_properties.empty()) return nullptr;
  if (!model::allows_layout_changes(known->info->custom_properties)) return nullptr;
  const auto last = verified_.find(table.table);
  return last != verified_.end() && last->second >= connected ? nullptr : known;
}

bool LayoutVerifier::is_due(const rpc::RequestContext& context, const rpc::FetchLogRequest& request) const {
  return request.follower == model::kNoServer && std::ranges::any_of(request.tables, [&](const auto& table) {
           return unverified(context.connection->opened, table) != nullptr;
         });
}

async::Task<Status> LayoutVerifier::verify(const rpc::RequestContext& context,
                                           const rpc::FetchLogRequest& request) {
  std::erase_if(verified_,
                [&](const auto& entry) { return services_.metadata().find(entry.first) == nullptr; });
  for (const auto& table : request.tables) {
    const MetadataCache::Table* known = unverified(context.connection->opened, table);
    if (known == nullptr) continue;
    const std::shared_ptr<const model::TableInfo> cached = known->info;
    const async::Instant began = services_.loop().now();
    const auto read = [path = cached->path](Home& home) { return read_table(home.metastore, path); };
    const auto stored = co_await read_or_cached(services_, read, std::optional(cached));
    if (!stored.ok() || (*stored)->table_id != table.table) continue;  // the buckets report a dropped table
    if ((*stored)->schema_id > cached->schema_id &&
        model::changes_layout(cached->schema, (*stored)->schema)) {
      co_return make_error(ErrorCode::kLeaderNotAvailable,
                           "table {} has schema {}, but this server still has schema {}; retry", cached->path,
                           (*stored)->schema_id, cached->schema_id);
    }
    verified_[table.table] = std::max(verified_[table.table], began);
  }
  co_return Status();
}

}  // namespace strom::server
