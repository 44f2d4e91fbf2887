#include "server/cluster/peers.h"

#include <limits>

namespace strom::server {

namespace {

std::string peer_name(std::optional<model::ServerId> target) {
  return target ? fmt::format("tablet server {}", *target) : "the coordinator";
}

Status check_peer(const Identity& own, std::optional<model::ServerId> target,
                  const rpc::PeerIdentity& found) {
  if (found.kind == rpc::PeerIdentity::Kind::kUnidentified && own.requires_identified_peers()) {
    return make_error(ErrorCode::kNetwork,
                      "it runs a release that lacks the features in use, and sends no identity");
  }
  STROM_TRY(rpc::check_cluster(found, own.cluster_id()));
  return target ? rpc::check_tablet_server(found, target->value) : rpc::check_coordinator(found);
}

}  // namespace

Peers::Peer::Peer(Peers& peers, Target target)
    : pool(peers.network_, peers.loop_, peers.pool_options(target)),
      channel(pool, peer_name(target), [&peers, target] { return peers.locate(target); }) {}

Peers::Peers(async::Network& network, async::EventLoop& loop, std::string listener, Directory directory,
             Config config)
    : network_(network),
      loop_(loop),
      listener_(std::move(listener)),
      directory_(std::move(directory)),
      config_(std::move(config)),
      coordinator_(loop, peer(std::nullopt).channel, [this] { return locate(std::nullopt); }) {}

Peers::Peer& Peers::peer(Target target) { return peers_.try_emplace(target, *this, target).first->second; }

async::Task<void> Peers::close() {
  closed_ = true;
  for (auto& [target, peer] : peers_) co_await peer.pool.close();
}

// A peer that is first called during or after close() must not connect, since nobody would close its pool.
std::optional<async::Address> Peers::locate(Target target) const {
  if (closed_) return std::nullopt;
  const auto endpoints = target ? directory_.tablet_server(*target) : directory_.coordinator();
  const model::Endpoint* endpoint = model::find_endpoint(endpoints, listener_);
  if (endpoint == nullptr) return std::nullopt;
  return async::Address{endpoint->host, endpoint->port};
}

rpc::ChannelPool::Options Peers::pool_options(Target target) {
  // A follower must accept whatever its leader has stored, at any log.replica.fetch.max-bytes.
  rpc::TcpChannel::Options channel{
      .max_response_size = std::numeric_limits<int32_t>::max(),
      .security = config_.security,
      .check_identity = [this, target](const rpc::PeerIdentity& found) { return check(target, found); }};
  channel.security.cluster_id = config_.identity.cluster_id();
  return {.channel = std::move(channel), .connect_timeout = config_.connect_timeout};
}

Status Peers::check(Target target, const rpc::PeerIdentity& found) {
  const Status right = check_peer(config_.identity, target, found);
  const std::string name = peer_name(target);
  if (right.ok()) {
    config_.identity.resolve(identity_issue::kPeer, name);
    return right;
  }
  const std::optional<async::Address> address = locate(target);
  const std::string message =
      fmt::format("refused the server at the address of {} ({}): {}; check DNS and advertised.listeners",
                  name, address ? address->to_string() : "since removed", right.error().message);
  config_.identity.report({identity_issue::kPeer, name, message, loop_.now() + kPeerIssueLifetime},
                          loop_.now());
  return right;
}

}  // namespace strom::server
