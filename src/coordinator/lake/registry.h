// LakeRegistry: the two halves of a lake commit. PREPARE stores the offsets that a lake snapshot will cover;
// COMMIT registers the snapshot and tells the replicas. Lives on: the coordinator's loop. Written down in
// docs/formats/lake-nodes.md. Upstream counterpart: server/zk/data/lake/LakeTableHelper.
#pragma once

#include "async/turns.h"
#include "coordinator/coordinator.h"
#include "coordinator/lake/snapshot_reader.h"
#include "model/lake_lineage.h"
#include "model/lake_removal.h"

namespace strom::coordinator {

struct LakePreparation {
  bool merge_previous = true;                    // offsets that are not given stay as they are registered
  std::optional<int64_t> losses = std::nullopt;  // lake_losses() before the worker read the logs
  bool is_repair = false;                        // the registered offsets do not matter
  bool has_lake_only_rows = false;
  std::optional<model::RemovedRows> removed = std::nullopt;
  bool drops_partitions = false;  // as in model::RemovalOrder
  // The snapshot is the one commit of the refill with this count, and removes so many rows.
  int64_t refill = 0;
  int64_t refill_rows = 0;
};

class LakeRegistry {
 public:
  // All outlive it. `stop` ends its waits for tablet servers.
  LakeRegistry(async::Runtime& runtime, async::EventLoop& loop, fs::FileSystem& files,
               Coordinator& coordinator, ControlClient& control, async::StopSource& stop)
      : runtime_(runtime),
        loop_(loop),
        files_(files),
        coordinator_(coordinator),
        control_(control),
        stop_(stop) {}

  // Returns the URI of the new offsets file. kTableNotExist, kUnknownTableOrBucket; kInvalidUpdateVersion if
  // an offset is lower than the registered one; kLeaderNotAvailable if a log cannot be fsynced.
  async::Task<Result<std::string>> prepare(TableId table, model::LakeOffsets offsets, LakePreparation how);
  // Errors as for prepare(). A repeated commit changes nothing.
  async::Task<Status> commit(TableId table, model::LakeSnapshotEntry entry,
                             std::optional<int64_t> earliest_to_keep);

  // The latest registered snapshot; nothing before the first commit.
  async::Task<Result<std::optional<model::LakeSnapshot>>> tiered(TableId table);
  // Returns why the last call of tiered() for this table failed, or an empty string.
  std::string read_error(TableId table) const;
  // Without the offsets.
  async::Task<Result<model::LakeRecord>> record(TableId table);
  // Makes the table's leaders refuse or accept writes. A repair's commit also ends the hold.
  async::Task<Status> hold_writes(TableId table, bool hold);
  // Sets LakeTableNode::is_foreign, which the next commit clears.
  async::Task<Status> mark_foreign(TableId table, bool is_foreign);
  // Clears LakeTableNode::awaits_name.
  async::Task<Status> mark_named(TableId table);
  // Clears LakeTableNode::is_shared.
  async::Task<Status> take_over(TableId table);
  // Frees the cache of dropped tables.
  void forget_dropped();

 private:
  struct Cached {
    std::string uri;
    model::LakeOffsets offsets;
    std::string read_error = {};
  };

  // The rows of a prepared snapshot that only the lake has.
  struct DroppedRows {
    bool has_new = false;
    std::set<PartitionId> kept = {};  // See LakeTableNode::kept_partitions.
  };

  async::Task<Result<std::optional<model::LakeSnapshot>>> read_tiered(TableId table);
  Result<const TableState*> find(TableId table) const;
  Result<LakeOffsetsFiles> files_of(TableId table) const;
  Status check_not_lower(TableId table, const std::optional<model::LakeSnapshot>& registered,
                         const model::LakeOffsets& offsets, bool is_complete) const;
  async::Task<Status> flush_logs(model::LakeOffsets offsets);
  async::Task<Result<model::LakeOffsets>> read_prepared(TableId table, std::string uri);
  async::Task<Result<std::string>> note_prepared(TableId table, DroppedRows dropped, LakePreparation how);
  async::Task<Result<model::LakeOffsets>> checked_offsets(TableId table, model::LakeSnapshotEntry entry,
                                                          model::LakeTableNode node);
  async::Task<void> reload_replicas(TableId table);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  fs::FileSystem& files_;
  Coordinator& coordinator_;
  ControlClient& control_;
  async::StopSource& stop_;
  async::Turns changing_{loop_};  // from reading a node to replacing it
  std::string cluster_id_;
  std::map<TableId, Cached> cache_;  // the tiered offsets of each table's latest snapshot
};

}  // namespace strom::coordinator
