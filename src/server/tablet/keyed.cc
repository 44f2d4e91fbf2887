#include "server/tablet/keyed.h"

#include "model/lake_lineage.h"

namespace strom::server {
namespace {

// Since version 1 of PUT_KV, LOOKUP and PREFIX_LOOKUP, clients use COMPACTED keys where a lake's own would
// not begin with the bucket key: see format::primary_key_encoding().
bool needs_version_1(const model::TableInfo& table) {
  return table.has_primary_key() && table.options.lake_format && table.options.kv_format_version == 2 &&
         table.bucket_keys != model::physical_primary_key(table.schema, table.partition_keys);
}

void count_found_row(replica::Traffic& traffic, const Slice& row) {
  ++traffic.rows_out;
  traffic.bytes_out += static_cast<int64_t>(row.size());
}

}  // namespace

Result<std::shared_ptr<replica::Replica>> find_keyed(const TabletShard& shard,
                                                     const model::TableBucket& bucket,
                                                     rpc::ApiVersion version, RoutingCount routing) {
  auto replica = STROM_TRY(shard.replicas.find_existing(bucket));
  if (version == 0 && needs_version_1(replica->table())) {
    return make_error(
        ErrorCode::kUnsupportedVersion,
        "the client is too old for the key encoding of table {}; use a Fluss 0.9 or later client",
        replica->table().path);
  }
  STROM_TRY(check_routing(shard, *replica, routing));
  return replica;
}

void count_lookup(const replica::Replica& replica, async::Instant began, const kv::StoredValues& values) {
  replica::Traffic& traffic = replica.table_traffic();
  traffic.lookups.observe(replica.loop().now() - began);
  for (const auto& value : values) {
    if (value) count_found_row(traffic, *value);
  }
}

void count_lookup(const replica::Replica& replica, async::Instant began, const kv::PrefixTotals& found) {
  replica::Traffic& traffic = replica.table_traffic();
  traffic.lookups.observe(replica.loop().now() - began);
  traffic.rows_out += static_cast<int64_t>(found.rows);
  traffic.bytes_out += static_cast<int64_t>(found.bytes);
}

void count_misrouted_keys(const replica::Replica& replica, const kv::Table& table,
                          std::span<const Slice> keys) {
  if (replica.bucket_count() < 2) return;
  Buffer scratch;
  replica.table_traffic().misrouted_lookups += std::ranges::count_if(keys, [&](const Slice& key) {
    const auto bucket = table.router().bucket_of(key.view(), {}, replica.bucket_count(), scratch);
    return bucket && *bucket != replica.bucket().bucket;
  });
}

void count_misrouted_prefixes(const replica::Replica& replica, std::span<const Slice> prefixes) {
  // Only in this encoding is a prefix the encoded bucket key.
  const format::KeyEncoding encoding = format::bucket_key_encoding(replica.table().options.lake_format);
  if (encoding != format::KeyEncoding::kCompacted) return;
  replica.table_traffic().misrouted_lookups += std::ranges::count_if(prefixes, [&](const Slice& prefix) {
    const auto bucket = format::bucket_of(encoding, prefix.view(), replica.bucket_count());
    return bucket.ok() && *bucket != replica.bucket().bucket;
  });
}

Status check_not_behind_lake(const replica::Replica& replica) {
  if (!replica.lake().holds_writes()) return {};
  return make_error(ErrorCode::kInvalidTable,
                    "{} refuses lookups because its lake is ahead of its KV store; {}", replica.path(),
                    model::lake_repair_advice(replica.path().path));
}

}  // namespace strom::server
