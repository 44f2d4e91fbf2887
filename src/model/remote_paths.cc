#include "model/remote_paths.h"

#include <fmt/format.h>

#include "base/check.h"
#include "base/parse_integer.h"
#include "model/local_paths.h"

namespace strom::model::remote_paths {
namespace {

constexpr std::string_view kSnapshotPrefix = "snap-";

}  // namespace

std::string kv_table_dir(const TablePath& path, TableId id) {
  return "kv/" + local_paths::table_dir(path, id);
}

std::string kv_partition_dir(const PhysicalTablePath& path, TableId table, PartitionId partition) {
  return "kv/" + local_paths::partition_dir(path, table, partition);
}

std::string kv_dir(const PhysicalTablePath& path, const TableBucket& bucket) {
  STROM_CHECK(path.partition.has_value() == bucket.partition.has_value(), "{} {}", path, bucket);
  const std::string above = bucket.partition ? kv_partition_dir(path, bucket.table, *bucket.partition)
                                             : kv_table_dir(path.path, bucket.table);
  return fmt::format("{}/{}", above, bucket.bucket);
}

std::string snapshot_dir(int64_t snapshot_id) { return fmt::format("{}{}", kSnapshotPrefix, snapshot_id); }

std::optional<int64_t> parse_snapshot_dir(std::string_view name) {
  if (!name.starts_with(kSnapshotPrefix)) return std::nullopt;
  return parse_integer(name.substr(kSnapshotPrefix.size()), 0);
}

std::string kv_lease_dir(std::string_view lease_id) { return fmt::format("lease/kv-snapshot/{}", lease_id); }
std::string kv_lease_dir(std::string_view lease_id, TableId table) {
  return fmt::format("{}/{}", kv_lease_dir(lease_id), table);
}

std::string producer_dir(std::string_view producer_id) { return fmt::format("producers/{}", producer_id); }
std::string producer_dir(std::string_view producer_id, TableId table) {
  return fmt::format("{}/{}", producer_dir(producer_id), table);
}

}  // namespace strom::model::remote_paths
