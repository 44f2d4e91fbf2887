// The one check on which tiering, union reads, sync and retention rest: does the lake table descend from the
// registered snapshot (LAKE-11)? Table IDs, snapshot IDs and offsets can repeat, so it compares the names of
// offsets files, which cannot. Pure; any thread. Written down in docs/formats/lake-nodes.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "model/lake_table_node.h"

namespace strom::model {

// "CLUSTER/TABLE_ID@CREATED". The cluster ID is empty for a Fluss server, and then matches every cluster.
std::string lake_owner(std::string_view cluster, TableId table, Timestamp created);
bool is_same_lake_owner(std::string_view one, std::string_view other);

// What the servers know about a table's lake.
struct LakeRecord {
  TablePath path;
  TableId table;
  std::string owner;
  LakeTableNode node = {};
  // False for Fluss and earlier Strom servers, which tell only the registered snapshot's ID.
  bool has_names = true;
  std::optional<int64_t> losses = std::nullopt;  // see PreparedOffsets; only the coordinator knows it
  LakeOffsets offsets = {};                      // of the registered snapshot
  std::string offsets_error = {};                // why they could not be read
};

// What a lake table shows.
struct LakeSighting {
  // The newest tiering snapshot from which the current snapshot provably descends.
  std::optional<int64_t> snapshot = std::nullopt;
  std::string offsets_path = {};
  std::optional<int64_t> current = std::nullopt;
  bool has_snapshots = false;
  bool whole_history = true;  // without `snapshot`: no ancestor of the current snapshot has expired
  std::string owner = {};
  std::string damage = {};  // why its rows cannot be read: changed columns or missing files
};

enum class LakeLineage : uint8_t {
  kRegistered,   // the lake descends from the registered snapshot, or there is none yet
  kInterrupted,  // it descends from a later commit of this table, which is yet to be registered
  kUnproven,     // the history that would tell has expired
  kBehind,       // it was rolled back, replaced or emptied
  kAhead,        // it has commits of this table that the servers do not know
  kDiverged,     // one of the last two; earlier releases left no way to tell
  kForeign,      // it belongs to another table
};
inline bool is_sound(LakeLineage lineage) { return lineage <= LakeLineage::kInterrupted; }

// `before` was read before the lake and `after` after it, so that commits in between are no divergence.
LakeLineage judge_lineage(const LakeRecord& before, const LakeRecord& after, const LakeSighting& seen);
// One sentence without a remedy, for a lineage that is not sound.
std::string describe_lineage(LakeLineage lineage, const LakeRecord& record, const LakeSighting& seen);
// kLakeSnapshotNotExist with the reason and the remedy unless the lineage is sound and nothing is damaged.
Status check_lineage(LakeLineage lineage, const LakeRecord& record, const LakeSighting& seen);
// "run `strom lake repair TABLE`".
std::string lake_repair_advice(const TablePath& path);

// Whether the lake's tiering snapshot with this ID and `fluss-offsets` is the one that `entry` registers.
bool is_registered_snapshot(const LakeSnapshotEntry& entry, int64_t id, std::string_view offsets_path);
// The part of an offsets file's URI that identifies it, wherever the remote directory has moved.
std::string_view offsets_file_name(std::string_view uri);
// The name for the table's PREPARE of this number, without the suffix.
std::string offsets_file_stem(std::optional<int64_t> registered, int64_t number, std::string_view uuid);
// That number; 0 for a file of Fluss or of an earlier release.
int64_t offsets_file_number(std::string_view uri);
// Whether the name says that another snapshot than this one was registered when the file was prepared.
bool was_prepared_after_another(std::string_view uri, std::optional<int64_t> registered);

// Whether the lake may have rows that the servers never had or have dropped with their partition.
bool has_lake_only_rows(const LakeTableNode& node, bool partitioned);
// Records that the registered snapshot, if there is one, may have such rows.
void note_lake_only_rows(LakeTableNode& node);

}  // namespace strom::model
