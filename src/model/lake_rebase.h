// LakeRebase: what a restore asks of a lake table. `strom-lake rebase` does the work. Values, any thread.
// Format: docs/formats/lake-copies.md.
#pragma once

#include "model/lake_table_node.h"
#include "model/table_info.h"

namespace strom::model {

struct LakeRebase {
  enum class Mode : uint8_t {
    // Creates the lake table from a backup copy, and copies its files. The snapshot keeps its ID. It can be
    // repeated, and then reuses the files. kLakeTableAlreadyExist if another owner's table has the name.
    kImport,
    // Makes a lake table that other tools have copied or moved name its new location, reading nothing at the
    // old one. It can be repeated, and does nothing to a table that has not moved.
    kRelocate,
    // Deletes what an abandoned kImport with the same `owner` has created.
    kDiscard,
  };

  Mode mode = Mode::kImport;
  bool dry_run = false;  // It changes nothing, and fails where the real run would.
  TableInfo table;       // as restored: with its new path, ID and properties
  std::string owner;     // lake_owner() of the restored table
  // As restored. For kImport, this is the result of rebased_lake_node().
  LakeTableNode node = {};
  std::string remote_dir = {};  // kRelocate: the absolute remote.data.dir, which now has the offsets files
  // kImport: the copy's address as the user gave it, and its description of the lake table.
  std::string copy = {};
  std::string description = {};
  std::map<std::string, std::string> objects = {};  // kImport: the URI in the copy, by a lake file's path
};

struct LakeRebased {
  int64_t files = 0;  // that the snapshot needs
  int64_t bytes = 0;
  bool has_moved = false;  // kRelocate: the metadata named another location
  // kRelocate: why the registered snapshot cannot be read, such as a missing file; empty if it can.
  std::string damage = {};
};

// Returns the node of a restored table. It has only the latest snapshot, with the same ID. The caller writes
// that snapshot's offsets, with the new table and partition IDs, to its `tiered_file`, which is below
// `remote_dir`. They are in the old `tiered_file`, or else in `inline_offsets`.
LakeTableNode rebased_lake_node(const LakeTableNode& node, std::string_view remote_dir, const TablePath& path,
                                TableId id);

// Whether this custom property of a table says where its lake files go.
bool is_lake_location_property(std::string_view key);

// Removes the table properties that would lead a restored table to the original's lake files. With
// `is_renamed`, those that give its lake table another name go too.
void remove_lake_locations(TableRegistration& registration, bool is_renamed);

// kInvalidTable, with the remedy, if the lake table may still be another cluster's: see
// LakeTableNode::is_shared. `action` completes "cannot ... the lake table", as "purge" does.
Status check_lake_not_shared(const LakeTableNode& node, const TablePath& path, std::string_view action);

}  // namespace strom::model
