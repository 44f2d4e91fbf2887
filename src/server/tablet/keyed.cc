#include "server/tablet/keyed.h"

namespace strom::server {
namespace {

// Since version 1 of PUT_KV, LOOKUP and PREFIX_LOOKUP, clients use COMPACTED keys where a lake's own would
// not begin with the bucket key: see format::primary_key_encoding().
bool needs_version_1(const model::TableInfo& table) {
  return table.has_primary_key() && table.options.lake_format && table.options.kv_format_version == 2 &&
         table.bucket_keys != model::physical_primary_key(table.schema, table.partition_keys);
}

}  // namespace

Result<std::shared_ptr<replica::Replica>> find_keyed(const TabletShard& shard,
                                                     const model::TableBucket& bucket,
                                                     rpc::ApiVersion version) {
  auto replica = STROM_TRY(shard.replicas.find_existing(bucket));
  if (version == 0 && needs_version_1(replica->table())) {
    return make_error(
        ErrorCode::kUnsupportedVersion,
        "the client is too old for the key encoding of table {}; use a Fluss 0.9 or later client",
        replica->table().path);
  }
  return replica;
}

}  // namespace strom::server
