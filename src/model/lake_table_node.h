// LakeTableNode: the lake snapshots that are registered for a table, and where their offsets files are
// stored. Values, any thread. Written down in docs/formats/lake-nodes.md. Upstream counterpart:
// server/zk/data/lake.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/lake_snapshot.h"
#include "model/table_path.h"

namespace strom::model {

struct LakeSnapshotEntry {
  int64_t id = 0;
  std::string tiered_file;  // empty in a version 1 node, which holds the offsets itself
  std::optional<std::string> readable_file = std::nullopt;  // absent: readers do not see all its rows yet
  friend bool operator==(const LakeSnapshotEntry&, const LakeSnapshotEntry&) = default;
};

// An offsets file that a lake snapshot may name although it is not registered.
struct PreparedOffsets {
  std::string name;
  // Grows whenever a bucket of the table accepts a loss. The offsets are of the logs as they were then.
  int64_t losses = 0;
  bool is_repair = false;  // it replaces the registration, whatever that says
  // These are set if the snapshot removes rows. Two rounds can prepare one removal, and either may win.
  int64_t removal_id = 0;
  int64_t removed_rows = 0;
  bool completes_removal = false;  // The snapshot has been registered.
  bool drops_partitions = false;   // Their logs then lose the removed rows too.
  int64_t refill = 0;              // The snapshot is the one commit of the refill with this count.
  friend bool operator==(const PreparedOffsets&, const PreparedOffsets&) = default;
};

// A removal of rows from the lake. It counts from its PREPARE on, since its commit may yet be registered.
struct PreparedRemoval {
  int64_t id = 0;  // chosen by its client
  int64_t rows = 0;
  int64_t number = 0;  // of its offsets file
  Timestamp time = kNoTimestamp;
  bool is_registered = false;
  friend bool operator==(const PreparedRemoval&, const PreparedRemoval&) = default;
};

// The sum of the completed removals, except those of dropped partitions. The logs may still have such rows.
struct DeletedRows {
  int64_t rows = 0;
  Timestamp time = kNoTimestamp;  // of the latest
  bool may_lack_earlier = false;  // The sum began with the only removal that release 0.4 keeps.
  friend bool operator==(const DeletedRows&, const DeletedRows&) = default;
};

struct LakeTableNode {
  // Keep the node far below ZooKeeper's 1 MB.
  static constexpr size_t kMaxSnapshots = 256;
  static constexpr size_t kMaxPathBytes = 128 * 1024;
  static constexpr size_t kMaxPrepared = 16;

  std::vector<LakeSnapshotEntry> snapshots;  // oldest first; IDs are not ordered
  LakeOffsets inline_offsets = {};           // of a version 1 node's only snapshot
  std::optional<Timestamp> commit_time = std::nullopt;
  int64_t prepared_count = 0;                  // PREPARE numbers the offsets files from 1
  std::vector<PreparedOffsets> prepared = {};  // the latest ones, oldest first
  // Snapshots from this number on have all rows that only the lake holds; 0 if there are none.
  int64_t lake_only_since = 0;
  // The KV stores still had all changes of the lake after this many losses.
  int64_t harmless_losses = 0;
  // Fluss or release 0.4 has written this node, which then omits a damaged copy's losses. See old_salvage.h.
  bool may_lack_losses = false;
  bool holds_writes = false;  // the lake may cover offsets that the logs would use next
  // The cluster is a restored copy, and the original may use the same lake table, under the same owner stamp.
  bool is_shared = false;
  // The latest removal of at least one row. Older log records and lake snapshots may still have such rows.
  std::optional<PreparedRemoval> removal = std::nullopt;
  DeletedRows deleted = {};
  // The last verification has found the lake table of another table or cluster under this name.
  bool is_foreign = false;
  // The latest prepared offsets list these dropped partitions for an undo, and `lake_only_since` covers them.
  std::vector<PartitionId> kept_partitions = {};
  int64_t refilled = 0;  // the count of the last refill whose commit is registered
  // A switch has given the table its name, and the lake table of that name may not be its own yet.
  bool awaits_name = false;

  // Returns whether the first commit is to give the lake table its name.
  bool is_unpublished() const { return awaits_name && snapshots.empty(); }
  // Null if there is none.
  const LakeSnapshotEntry* latest() const { return snapshots.empty() ? nullptr : &snapshots.back(); }
  const LakeSnapshotEntry* latest_readable() const;
  const LakeSnapshotEntry* find(int64_t id) const;
  const PreparedOffsets* find_prepared(std::string_view name) const;

  // The count of a recent removal whose snapshot has been registered.
  std::optional<int64_t> removed_rows(int64_t removal_id) const;

  int64_t losses() const { return prepared.empty() ? 0 : prepared.back().losses; }
  // Whether the lake may have a later version of a row than the KV store, or a row that the store has lost.
  bool may_outlive_state() const { return losses() > harmless_losses; }

  void add_prepared(PreparedOffsets file);
  // No file that was prepared before can be registered afterwards.
  void add_loss(bool state_has_lake_changes);
  // Completes the removal that the offsets file was prepared for, if any.
  void complete_removal(std::string_view name);

  // This node after a commit. Snapshots before `earliest_to_keep` are dropped: all if it is absent, none if
  // it is unknown. The limits drop the oldest. The latest readable snapshot always stays.
  LakeTableNode with(LakeSnapshotEntry entry, std::optional<int64_t> earliest_to_keep, Timestamp now) const;
  // The offsets files of this node that `next` does not refer to.
  std::vector<std::string> files_dropped_by(const LakeTableNode& next) const;

  std::string to_json() const;                                     // version 1 until the next commit
  static Result<LakeTableNode> parse_json(std::string_view json);  // kUnknownServerError
  friend bool operator==(const LakeTableNode&, const LakeTableNode&) = default;
};

namespace remote_paths {
// Relative to remote.data.dir. The offsets files are `metadata/{uuid}.offsets` in it.
std::string lake_table_dir(const TablePath& path, TableId id);
}  // namespace remote_paths

}  // namespace strom::model
