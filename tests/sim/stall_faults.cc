#include "tests/sim/stall_faults.h"

#include "async/sim_disk.h"
#include "async/sim_net.h"
#include "tests/sim/object_store.h"

namespace strom::sim {

using async::SimFabric;

namespace {

std::vector<std::string> machines_of_other_hosts(const SimCluster& cluster, int32_t host) {
  std::vector<std::string> machines;
  for (int32_t other = 0; other < cluster.size(); ++other) {
    if (other != host) std::ranges::move(machines_of_host(other), std::back_inserter(machines));
  }
  return machines;
}

}  // namespace

std::vector<std::string> machines_of_host(int32_t host) {
  std::vector<std::string> machines{fmt::format("server-{}", host)};
  if (host < 2) machines.emplace_back(host == 0 ? "coordinator" : "standby");
  return machines;
}

void set_link_down(async::SimWorld& world, const std::string& one, const std::string& other, bool down) {
  const auto change = down ? &SimFabric::stall : &SimFabric::release;
  std::invoke(change, world.fabric(), one, other);
  std::invoke(change, world.fabric(), other, one);
}

void set_stall_fault(async::SimWorld& world, SimCluster& cluster, int32_t host, StallFault fault,
                     bool active) {
  async::SimMachine& machine = cluster.tablet_server(host).machine();
  switch (fault) {
    case StallFault::kFullDisk:
      return machine.disk_image().set_foreign_usage(active ? 0.9 : 0);
    case StallFault::kHangingDisk:
      return active ? machine.hang_disk() : machine.release_disk();
    case StallFault::kNoStore:
      for (const std::string& own : machines_of_host(host))
        std::invoke(active ? &SimFabric::cut : &SimFabric::heal, world.fabric(), own,
                    SimObjectStore::kMachine);
      return;
    case StallFault::kCoordinatorLink:
      for (const std::string& other : host == 0 ? machines_of_other_hosts(cluster, 0) : machines_of_host(0)) {
        for (const std::string& own : machines_of_host(host)) set_link_down(world, own, other, active);
      }
      return;
    case StallFault::kFirewall:
      for (const std::string& other : machines_of_other_hosts(cluster, host))
        std::invoke(active ? &SimFabric::block_ports : &SimFabric::unblock_ports, world.fabric(), other,
                    machine.name());
      return;
  }
}

}  // namespace strom::sim
