// PeerProbe: whether tablet servers answer this process. It has connections of its own, so that no other
// traffic delays a probe. Lives on: the home shard.
#pragma once

#include "server/cluster/peers.h"
#include "server/core/context.h"
#include "server/stall/finding.h"

namespace strom::server {

class PeerProbe {
 public:
  using Targets = std::map<model::ServerId, model::TabletServerRegistration>;

  // The references outlive it. `listener`: internal.listener.name.
  PeerProbe(const Services& home, std::string listener, const StallTiming& timing);

  // Sends a request to each target that has none open, and forgets all other servers.
  void tick(const Targets& targets);
  std::vector<proto::PbProbe> report() const;
  async::Task<void> stop();

 private:
  struct Target {
    Finding finding;
    std::vector<model::Endpoint> endpoints = {};
    bool running = false;
  };
  async::Task<void> ask(model::ServerId server, std::shared_ptr<Target> target);

  const StallTiming& timing_;
  std::map<model::ServerId, std::shared_ptr<Target>> targets_;
  Peers peers_;
  async::TaskScope scope_;
};

}  // namespace strom::server
