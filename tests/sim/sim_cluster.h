// SimCluster: coordinators and tablet servers on machines of their own, which share one metadata store.
// Started, stopped and crashed from outside of the world's loops. What it says of the cluster is what the
// metadata store has.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "model/assignment.h"
#include "tests/sim/sim_server.h"

namespace strom::sim {

class SimCluster final : public Whereabouts {
 public:
  // `settings` are those of each server, but for what tells it from the others.
  SimCluster(async::SimWorld& world, int32_t tablet_servers, ServerSettings settings = {});
  // Aborts if the servers have written a node that model/node_table.h does not list.
  ~SimCluster() override;

  // The coordinators first. Returns when the one that leads knows all tablet servers.
  Status start();
  // The coordinators last.
  Status stop();

  // On the machines "coordinator" and "standby". The second stands by only if it is started, too.
  SimServer& coordinator() { return *coordinator_; }
  SimServer& standby() { return *standby_; }
  // On the machine "server-ID".
  SimServer& tablet_server(int32_t id) { return *tablet_servers_.at(static_cast<size_t>(id)); }
  int32_t size() const { return static_cast<int32_t>(tablet_servers_.size()); }
  metastore::SimMetastoreService& metadata() { return metadata_; }

  // Nothing when there is no such bucket.
  std::optional<model::LeaderAndIsr> leadership(const model::TableBucket& bucket);
  // Whether the coordinator has dealt with the start of this server that runs now.
  bool is_known(int32_t id);

  std::string leading_coordinator() override;
  std::string any_tablet_server() override;
  std::string leader_of(const model::TableBucket& bucket) override;

 private:
  template <class T>
  std::optional<T> read(std::string_view path);

  async::SimWorld& world_;
  metastore::SimMetastoreService metadata_;
  std::unique_ptr<SimServer> coordinator_;
  std::unique_ptr<SimServer> standby_;
  std::vector<std::unique_ptr<SimServer>> tablet_servers_;
};

}  // namespace strom::sim
