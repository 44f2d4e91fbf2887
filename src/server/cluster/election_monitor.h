// ElectionMonitor: coordinator failover without waiting for a session timeout. A standby probes the first
// coordinator in the election queue, and evicts it if it refuses connections. A coordinator that was evicted
// although it runs notices that here; the coordinator epoch has fenced it meanwhile.
// docs/decisions/0034-fast-failover.md. Lives on: the home shard. Upstream has no counterpart.
#pragma once

#include <map>
#include <set>

#include "coordinator/crash_probe.h"
#include "model/server_registration.h"
#include "server/cluster/election.h"

namespace strom::server {

class ElectionMonitor {
 public:
  struct Config {
    model::CoordinatorAddress own;
    std::string listener;  // internal.listener.name
    bool evicts = true;    // strom.fast-failover.enabled
    // Called whenever this coordinator is found not to be in the queue.
    std::function<void()> not_queued;
  };
  // All outlive it.
  ElectionMonitor(async::Network& network, async::EventLoop& loop, metastore::Metastore& store,
                  Election& election, Config config)
      : network_(network), store_(store), election_(election), config_(std::move(config)), scope_(loop) {}

  void start() { scope_.spawn(run()); }
  // Reads the queue again, even if it has not changed.
  void recheck();
  async::Task<void> stop() { return scope_.stop(); }

 private:
  struct Candidate {
    std::string node;  // its path in the queue
    model::CoordinatorAddress address;
  };

  async::Task<void> run();
  // Returns when there is nothing to do until the queue changes, which stops `round`.
  async::Task<Status> monitor(async::StopSource& round);
  async::Task<Result<std::optional<Candidate>>> read_candidate(std::string name);
  async::Task<Status> evict(Candidate first, std::string own_node);

  async::Network& network_;
  metastore::Metastore& store_;
  Election& election_;
  const Config config_;
  std::optional<std::set<std::string>> predecessors_;  // ahead of this process when it first joined
  std::string evicted_;                                // the ID of the last one, until it shows up again
  std::map<std::string, coordinator::VerdictBackoff> backoffs_;  // by ID, of those that did
  async::StopSource* round_ = nullptr;
  async::TaskScope scope_;
};

}  // namespace strom::server
