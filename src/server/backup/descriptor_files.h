// The files that describe each table and partition beside its data, and how to read tables from nodes. Pure;
// any thread. Format: docs/formats/backup.md.
//     {remote.data.dir}/strom/descriptors/index, table-ID, partition-ID
#pragma once

#include <compare>

#include "model/registration.h"
#include "model/table_path.h"
#include "server/storage/archive.h"

namespace strom::server::backup {

inline constexpr std::string_view kDescriptorDir = "strom/descriptors";
inline constexpr std::string_view kIndexFile = "index";
// Only in the index: an empty child, named like its file, for each table and partition that exists.
inline constexpr std::string_view kLiveNode = "/strom/live";
// Only in the index, and empty: it has all views. An index of an earlier release has none, whatever exists.
inline constexpr std::string_view kViewsIndexedNode = "/strom/views_indexed";
// Only in descriptors: the keys of the properties that were left out as secrets.
inline constexpr std::string_view kOmittedNode = "/strom/omitted";

// The table or partition that one file describes.
struct Subject {
  bool is_partition = false;
  int64_t id = 0;

  std::string file_name() const;
  static std::optional<Subject> parse_file_name(std::string_view name);
  std::string assignment_node() const;
  // The node that counts IDs of this kind.
  std::string_view counter_node() const;
  friend auto operator<=>(const Subject&, const Subject&) = default;
};

using Tables = std::map<model::TablePath, model::TableRegistration>;
using Partitions = std::map<std::string, model::PartitionRegistration>;

// These skip the empty nodes of an interrupted create or drop.
Result<Tables> tables_in(const Nodes& nodes);
Result<Partitions> partitions_in(const Nodes& nodes, const model::TablePath& table);
// Returns the highest schema ID of the table, or 0 if it has no schema.
int32_t newest_schema(const Nodes& nodes, const model::TablePath& table);
// Returns the time of the table's last lake commit, or kNoTimestamp.
model::Timestamp lake_commit_time(const Nodes& nodes, model::TableId table);
// Returns -1 if the node is absent or invalid.
int32_t coordinator_epoch_of(const Nodes& nodes);

}  // namespace strom::server::backup
