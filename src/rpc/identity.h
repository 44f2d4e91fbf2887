// PeerIdentity: who accepted a connection. An address does not tell, because names and IP addresses are
// reused, and table IDs count from 0 in every cluster. Values, any thread. Format:
// docs/formats/cluster-id.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strom::rpc {

// ConnectionInfo::client_software of Fluss's Java clients and servers.
inline constexpr std::string_view kFlussSoftware = "fluss";
// ConnectionInfo::client_software after the caller has named this cluster's ID.
inline constexpr std::string_view kMemberSoftware = "strom-member";

struct PeerIdentity {
  enum class Kind : uint8_t {
    kFluss,
    kUnidentified,  // a Strom release that does not serve STROM_IDENTIFY
    kIdentified,
  };
  Kind kind = Kind::kFluss;
  // The remaining members are known only for kIdentified.
  std::string cluster_id = {};
  std::optional<int32_t> tablet_server = std::nullopt;
  bool coordinator = false;
};

// The checks fail with kNetwork, since the name may resolve to the right server later. Their messages say who
// the peer is, as in "it is tablet server 2". An unidentified peer passes them all.
Status check_cluster(const PeerIdentity& peer, std::string_view cluster_id);
Status check_tablet_server(const PeerIdentity& peer, int32_t id);
Status check_coordinator(const PeerIdentity& peer);

// Whether a control request was rejected because it was meant for another process. The same error code also
// rejects a stale coordinator epoch, so the text tells them apart; released servers send that text too.
bool reached_wrong_process(const Error& error);

}  // namespace strom::rpc
