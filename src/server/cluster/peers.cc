#include "server/cluster/peers.h"

#include <limits>

namespace strom::server {

namespace {

// A follower must accept whatever its leader has stored, at any log.replica.fetch.max-bytes.
rpc::ChannelPool::Options peer_pool_options(const rpc::ClientSecurity& security) {
  return {.channel = {.max_response_size = std::numeric_limits<int32_t>::max(), .security = security}};
}

}  // namespace

Peers::Peers(async::Network& network, async::EventLoop& loop, std::string listener, Directory directory,
             const rpc::ClientSecurity& security)
    : listener_(std::move(listener)),
      directory_(std::move(directory)),
      pool_(network, loop, peer_pool_options(security)),
      coordinator_(pool_, "the coordinator", [this] { return internal(directory_.coordinator()); }) {}

rpc::Channel& Peers::tablet_server(model::ServerId server) {
  auto found = tablet_servers_.find(server);
  if (found == tablet_servers_.end()) {
    auto locate = [this, server] { return internal(directory_.tablet_server(server)); };
    found =
        tablet_servers_.try_emplace(server, pool_, fmt::format("tablet server {}", server), std::move(locate))
            .first;
  }
  return found->second;
}

std::optional<async::Address> Peers::internal(const std::vector<model::Endpoint>& endpoints) const {
  const model::Endpoint* endpoint = model::find_endpoint(endpoints, listener_);
  if (endpoint == nullptr) return std::nullopt;
  return async::Address{endpoint->host, endpoint->port};
}

}  // namespace strom::server
