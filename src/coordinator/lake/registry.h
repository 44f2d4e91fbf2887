// LakeRegistry: the two halves of a lake commit. PREPARE stores the offsets that a lake snapshot will cover;
// COMMIT registers the snapshot and tells the replicas. Lives on: the coordinator's loop. Written down in
// docs/formats/lake-nodes.md. Upstream counterpart: server/zk/data/lake/LakeTableHelper.
#pragma once

#include "coordinator/coordinator.h"
#include "coordinator/lake/snapshot_reader.h"

namespace strom::coordinator {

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
  async::Task<Result<std::string>> prepare(TableId table, model::LakeOffsets offsets, bool merge_previous);
  // Errors as for prepare(). A repeated commit changes nothing.
  async::Task<Status> commit(TableId table, model::LakeSnapshotEntry entry,
                             std::optional<int64_t> earliest_to_keep);

  // The latest registered snapshot; nothing before the first commit.
  async::Task<Result<std::optional<model::LakeSnapshot>>> tiered(TableId table);
  // Frees the cache of dropped tables.
  void forget_dropped();

 private:
  struct Cached {
    std::string uri;
    model::LakeOffsets offsets;
  };

  Result<const TableState*> find(TableId table) const;
  Result<LakeOffsetsFiles> files_of(TableId table) const;
  Status check_not_lower(TableId table, const std::optional<model::LakeSnapshot>& registered,
                         const model::LakeOffsets& offsets, bool is_complete) const;
  async::Task<Status> flush_logs(model::LakeOffsets offsets);
  async::Task<Result<model::LakeOffsets>> read_prepared(TableId table, std::string uri);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  fs::FileSystem& files_;
  Coordinator& coordinator_;
  ControlClient& control_;
  async::StopSource& stop_;
  std::map<TableId, Cached> cache_;  // the tiered offsets of each table's latest snapshot
};

}  // namespace strom::coordinator
