#include "rpc/identity.h"

namespace strom::rpc {

namespace {

Error unexpected_role(const PeerIdentity& peer) {
  if (!peer.tablet_server) return make_error(ErrorCode::kNetwork, "it is a coordinator");
  return make_error(ErrorCode::kNetwork, "it is tablet server {}", *peer.tablet_server);
}

}  // namespace

Status check_cluster(const PeerIdentity& peer, std::string_view cluster_id) {
  if (peer.kind == PeerIdentity::Kind::kFluss)
    return make_error(ErrorCode::kNetwork, "it is a Fluss server, which cannot be part of a Strom cluster");
  if (peer.kind == PeerIdentity::Kind::kUnidentified || peer.cluster_id == cluster_id) return {};
  return make_error(ErrorCode::kNetwork, "it belongs to cluster {:.64}, expected cluster {}", peer.cluster_id,
                    cluster_id);
}

Status check_tablet_server(const PeerIdentity& peer, int32_t id) {
  if (peer.kind != PeerIdentity::Kind::kIdentified || peer.tablet_server == id) return {};
  return unexpected_role(peer);
}

Status check_coordinator(const PeerIdentity& peer) {
  if (peer.kind != PeerIdentity::Kind::kIdentified || peer.coordinator) return {};
  return unexpected_role(peer);
}

bool reached_wrong_process(const Error& error) { return error.cause == Cause::kWrongProcess; }

}  // namespace strom::rpc
