// Salvage: buckets whose in-sync replicas have all lost rows are led again. Where one in-sync replica is
// enough, the longest log leads by itself; else the operator decides. docs/decisions/0010-replication.md.
// Lives on: the coordinator's loop. Upstream has no counterpart: there such a loss goes unnoticed.
#pragma once

#include "coordinator/coordinator.h"

namespace strom::coordinator {

class Salvage {
 public:
  // Returns the high watermarks, with their leader epochs, that a server has last recorded in its inventory.
  using ReadRecords = std::function<async::Task<Result<LogEnds>>(ServerId)>;

  // The references outlive it.
  Salvage(async::EventLoop& loop, Coordinator& coordinator, ControlClient& control, ReadRecords read_records)
      : loop_(loop),
        coordinator_(coordinator),
        control_(control),
        read_records_(std::move(read_records)),
        scope_(loop) {}
  void start() { scope_.spawn(run()); }
  async::Task<void> stop() { return scope_.stop(); }

  // The operator's decision: `leader` shall lead, or the best there is (kNoServer). Who leads then.
  // kIneligibleReplica: rows would be lost, and that is not accepted; or the server can't lead.
  async::Task<Result<ServerId>> elect(TableBucket bucket, ServerId leader, bool accept_loss);
  // Holds the elections that wait for no other servers than these. Returns the number of new leaders.
  async::Task<Result<size_t>> elect_without(std::vector<ServerId> given_up);

  // The table has just come from a backup copy, so no disk has its rows, or from an undrop that accepts a
  // loss. Its first elections under this coordinator may then go without the replicas that are offline.
  enum class Origin : uint8_t { kCopy, kUndrop };
  void note_origin(TableId table, Origin origin) { origins_[{table, std::nullopt}] = origin; }
  // Does so for one partition, which an undo has brought back.
  void note_undo(TableId table, PartitionId partition) { origins_[{table, partition}] = Origin::kUndrop; }

  // For each bucket whose election has a log to choose, the servers that may have more rows and have not
  // answered. No timeout ends that wait. Without servers, only the operator can give up an incomplete log.
  using Waits = std::map<TableBucket, std::vector<ServerId>>;
  const Waits& waits() const { return waits_; }

 private:
  async::Task<void> run();
  std::optional<Origin> origin_of(const TableBucket& bucket) const;
  bool may_skip_offline(const TableBucket& bucket, const LeaderAndIsr& now,
                        const std::map<ServerId, LogEnd>& logs) const;

  async::EventLoop& loop_;
  Coordinator& coordinator_;
  ControlClient& control_;
  ReadRecords read_records_;
  std::map<std::pair<TableId, std::optional<PartitionId>>, Origin> origins_;
  Waits waits_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
