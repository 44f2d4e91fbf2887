// Peers: the ways from one loop to the other servers of the cluster, at their internal listeners. Connections
// are made when they are needed, and anew when a server is back or somewhere else. Lives on: one loop.
// Upstream counterparts: coordinator/CoordinatorChannelManager, rpc/GatewayClientProxy.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "model/endpoint.h"
#include "replica/ports.h"
#include "rpc/peer_channel.h"

namespace strom::server {

class Peers final : public replica::Peers {
 public:
  // Where servers are now; no endpoints while that is not known.
  struct Directory {
    std::function<std::vector<model::Endpoint>(model::ServerId)> tablet_server;
    std::function<std::vector<model::Endpoint>()> coordinator;
  };

  // `listener`: internal.listener.name.
  Peers(async::Network& network, async::EventLoop& loop, std::string listener, Directory directory,
        const rpc::ClientSecurity& security = {});

  rpc::Channel& tablet_server(model::ServerId server) override;
  rpc::Channel& coordinator() { return coordinator_; }
  // Ends all connections. No other call afterwards.
  async::Task<void> close() { return pool_.close(); }

 private:
  std::optional<async::Address> internal(const std::vector<model::Endpoint>& endpoints) const;

  const std::string listener_;
  Directory directory_;
  rpc::ChannelPool pool_;
  rpc::PeerChannel coordinator_;
  std::map<model::ServerId, rpc::PeerChannel> tablet_servers_;
};

}  // namespace strom::server
