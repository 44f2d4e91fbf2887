// Readiness: whether the rest of the cluster counts on this process. A server that was dropped is not told
// so, and cannot tell its own loss of the metadata store from an outage of the store, so it asks the others.
// docs/decisions/0049-self-healing.md. Lives on: the home shard. Upstream has no counterpart.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/peers.h"
#include "server/core/context.h"

namespace strom::server {

class Readiness {
 public:
  // For a pure coordinator or tablet server. `services` and `home` outlive it.
  Readiness(const Services& services, Home& home, std::string listener);

  // kServerNotExist, with the reason, unless the server is ready. Takes less than a second; calls in quick
  // succession share one round of requests.
  async::Task<Status> check();
  // To be called when the session with the metadata store has ended.
  void session_expired() { expired_ = true; }
  async::Task<void> stop();

 private:
  struct Poll;

  std::vector<model::Endpoint> endpoints_of(model::ServerId server) const;
  std::vector<rpc::Channel*> other_tablet_servers();
  async::Task<void> refresh();
  async::Task<Status> check_tablet_server();
  async::Task<Status> check_coordinator();
  async::Task<void> ask(rpc::Channel* server, std::shared_ptr<Poll> poll);
  async::Task<std::shared_ptr<Poll>> poll(std::vector<rpc::Channel*> servers, bool until_first_yes);

  const Services& services_;
  Home& home_;
  Peers peers_;  // its own, so that a probe does not queue up after replication traffic
  bool expired_ = false;
  Status last_;
  std::optional<async::Instant> checked_;
  bool checking_ = false;
  async::WaitList refreshed_;
  async::TaskScope scope_;
};

}  // namespace strom::server
