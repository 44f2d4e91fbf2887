// CoordinatorMonitor: makes the active coordinator resign when it cannot write to remote storage or reach
// most tablet servers, while a standby can. The two may not reach each other either, so they communicate
// through ephemeral nodes (docs/formats/nodes.md). Lives on: the home shard. Fluss has no counterpart.
#pragma once

#include "server/cluster/election.h"
#include "server/stall/peer_probe.h"
#include "server/stall/store_probe.h"

namespace strom::server {

class CoordinatorMonitor {
 public:
  // For a pure coordinator with that ID. The references outlive it.
  CoordinatorMonitor(const Services& home, Home& place, const Options& options, Election& election,
                     std::string id);

  void start();
  async::Task<void> stop();

 private:
  async::Task<Status> read_queue();
  async::Task<Status> read_markers();
  async::Task<void> run();
  proto::PbProbe probe(bool leads);
  // Makes `marker` the only one of this coordinator; it may be empty.
  async::Task<Status> publish(std::string marker);
  async::Task<Status> yield(std::string reason);

  const Services& home_;
  Home& place_;
  Election& election_;
  const std::string id_;
  const StallTiming timing_;
  async::TaskScope scope_;
  StoreProbe store_;
  PeerProbe servers_;
  bool has_standby_ = false;
  std::vector<std::string> markers_;
  std::optional<async::Instant> resigned_;
};

}  // namespace strom::server
