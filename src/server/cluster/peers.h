// Peers: the ways from one loop to the other servers of the cluster, at their internal listeners. Connections
// are made when they are needed, and anew when a server is back or somewhere else. A connection is used only
// after the server has shown that it is the intended one of this cluster. Lives on: one loop.
// Upstream counterparts: coordinator/CoordinatorChannelManager, rpc/GatewayClientProxy.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "model/endpoint.h"
#include "replica/ports.h"
#include "rpc/peer_channel.h"
#include "server/cluster/coordinator_channel.h"
#include "server/cluster/identity.h"

namespace strom::server {

class Peers final : public replica::Peers {
 public:
  // Where servers are now; no endpoints while that is not known.
  struct Directory {
    std::function<std::vector<model::Endpoint>(model::ServerId)> tablet_server;
    std::function<std::vector<model::Endpoint>()> coordinator;
  };

  struct Config {
    Identity& identity;  // outlives the peers; mismatches are reported to it
    rpc::ClientSecurity security = {};
    async::Duration connect_timeout = std::chrono::seconds(15);
  };

  // `listener`: internal.listener.name.
  Peers(async::Network& network, async::EventLoop& loop, std::string listener, Directory directory,
        Config config);

  rpc::Channel& tablet_server(model::ServerId server) override { return peer(server).channel; }
  rpc::Channel& coordinator() { return coordinator_; }
  // Ends all connections. No other call afterwards.
  async::Task<void> close();

 private:
  using Target = std::optional<model::ServerId>;  // nothing for the coordinator
  // Two servers may be listed at one address for a while, so each has a pool of its own.
  struct Peer {
    Peer(Peers& peers, Target target);
    rpc::ChannelPool pool;
    rpc::PeerChannel channel;
  };

  Peer& peer(Target target);
  std::optional<async::Address> locate(Target target) const;
  rpc::ChannelPool::Options pool_options(Target target);
  Status check(Target target, const rpc::PeerIdentity& found);

  async::Network& network_;
  async::EventLoop& loop_;
  const std::string listener_;
  Directory directory_;
  const Config config_;
  std::map<Target, Peer> peers_;
  bool closed_ = false;
  CoordinatorChannel coordinator_;
};

}  // namespace strom::server
