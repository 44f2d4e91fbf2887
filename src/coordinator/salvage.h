// Salvage: buckets whose in-sync replicas have all lost rows are led again. Where one in-sync replica is
// enough, the longest log leads by itself; else the operator decides. docs/decisions/0010-replication.md.
// Lives on: the coordinator's loop. Upstream has no counterpart: there such a loss goes unnoticed.
#pragma once

#include "coordinator/coordinator.h"

namespace strom::coordinator {

class Salvage {
 public:
  // All outlive it.
  Salvage(async::EventLoop& loop, Coordinator& coordinator, ControlClient& control)
      : loop_(loop), coordinator_(coordinator), control_(control), scope_(loop) {}
  void start() { scope_.spawn(run()); }
  async::Task<void> stop() { return scope_.stop(); }

  // The operator's decision: `leader` shall lead, or the best there is (kNoServer). Who leads then.
  // kIneligibleReplica: rows would be lost, and that is not accepted; or the server can't lead.
  async::Task<Result<ServerId>> elect(TableBucket bucket, ServerId leader, bool accept_loss);
  // Holds the elections that wait for no other servers than these. Returns the number of new leaders.
  async::Task<Result<size_t>> elect_without(std::vector<ServerId> given_up);

  // For each bucket whose election has a log to choose, the servers that may have more rows and have not
  // answered. No timeout ends that wait. Without servers, only the operator can give up an incomplete log.
  using Waits = std::map<TableBucket, std::vector<ServerId>>;
  const Waits& waits() const { return waits_; }

 private:
  async::Task<void> run();

  async::EventLoop& loop_;
  Coordinator& coordinator_;
  ControlClient& control_;
  Waits waits_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
