// Faults that leave a tablet server its session while it makes no progress. They affect a host as in the
// manual's cluster: host 0 also runs "coordinator", and host 1 "standby". Clients reach every server.
#pragma once

#include <array>

#include "tests/sim/sim_cluster.h"

namespace strom::sim {

enum class StallFault : uint8_t {
  kFullDisk,         // Other programs fill the disk above its write limit.
  kHangingDisk,      // Writes and fsyncs do not return.
  kNoStore,          // The host does not reach the object store.
  kCoordinatorLink,  // The link to host 0 drops packets. On host 0, the links to all others do.
  kFirewall,         // Other hosts' packets to the tablet server's ports are dropped.
};
inline constexpr std::array kStallFaults = {StallFault::kFullDisk, StallFault::kHangingDisk,
                                            StallFault::kNoStore, StallFault::kCoordinatorLink,
                                            StallFault::kFirewall};

// Returns the simulated machines of a host, the tablet server's first.
std::vector<std::string> machines_of_host(int32_t host);
// Begins or ends the loss of all packets between two machines.
void set_link_down(async::SimWorld& world, const std::string& one, const std::string& other, bool down);
// Begins or ends a fault. An event of the world may call it.
void set_stall_fault(async::SimWorld& world, SimCluster& cluster, int32_t host, StallFault fault,
                     bool active);

}  // namespace strom::sim
