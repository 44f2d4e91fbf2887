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

 private:
  // Ends of logs, by bucket and server.
  using Ends = std::map<TableBucket, std::map<ServerId, LogEnd>>;

  async::Task<void> run();
  // `automatic`: not before all replicas that are alive have told their ends, as long as that may be, and
  // never an incomplete log. False: nobody was elected.
  async::Task<bool> elect_longest(std::vector<TableBucket> buckets, bool automatic);
  async::Task<Ends> ask_ends(std::vector<TableBucket> buckets);

  async::EventLoop& loop_;
  Coordinator& coordinator_;
  ControlClient& control_;
  std::map<TableBucket, int> rounds_;  // in which some replica did not tell its end
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
