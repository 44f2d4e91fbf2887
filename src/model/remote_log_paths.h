// Paths of the remote log, relative to remote.data.dir. Pure. Format: docs/formats/remote-log.md.
//   log/{database}/{table}-{table id}/[{partition}-p{partition id}/]{bucket}/{segment id}/{start}.log
//                                                                            metadata/{uuid}.manifest
#pragma once

#include <string>
#include <string_view>

#include <fmt/format.h>

#include "model/local_paths.h"

namespace strom::model::remote_paths {

inline constexpr std::string_view kManifestDir = "metadata";
inline constexpr std::string_view kManifestSuffix = ".manifest";
// Strom's own: each tablet server of a cluster writes an empty file here, named by its server ID.
inline constexpr std::string_view kServerMarkerDir = "strom/servers";

// Of a whole table, or of one partition if `partition` and `path.partition` are set.
inline std::string log_table_dir(const PhysicalTablePath& path, TableId table,
                                 std::optional<PartitionId> partition) {
  return "log/" + (partition ? local_paths::partition_dir(path, table, *partition)
                             : local_paths::table_dir(path.path, table));
}

inline std::string log_bucket_dir(const PhysicalTablePath& path, const TableBucket& bucket) {
  return fmt::format("{}/{}", log_table_dir(path, bucket.table, bucket.partition), bucket.bucket);
}

}  // namespace strom::model::remote_paths
