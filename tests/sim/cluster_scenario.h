// ClusterScenario: one run from one seed: a cluster with three replicas of each bucket, two of which must be
// in sync, all kinds of clients, and faults that overlap. Whatever goes wrong, nothing that anybody was told
// of may get lost; soon after the last fault all is well.
//     ClusterScenario scenario({.seed = 7, .faults = {ClusterFault::kKill, ClusterFault::kPause}});
//     Outcome outcome = scenario.run();      // outcome.violation is empty when every promise was kept
#pragma once

#include "tests/sim/clients.h"
#include "tests/sim/cluster_faults.h"
#include "tests/sim/remote_auditor.h"

namespace strom::sim {

struct ClusterSettings {
  uint64_t seed = 1;
  std::vector<ClusterFault> faults;  // those to choose from; one may stand more than once
  int storms = 3;                    // how often some of them come together
  bool sync_before_ack = false;      // then all servers may lose their power, else one at a time
  bool schema_changes = false;
  // Small segments; after some storms, directories are swapped or the metadata is wiped.
  bool file_faults = false;
  // Small segments, which are tiered to an object store, as are KV snapshots.
  bool remote_storage = false;
  async::Duration session_time = std::chrono::seconds(2);
  int32_t min_in_sync = 2;
};

class ClusterScenario {
 public:
  explicit ClusterScenario(const ClusterSettings& settings);
  Outcome run();

 private:
  void set_up();
  void storm();
  void recover();
  void bring_to_end();
  // Every server tells clients who leads.
  void check_metadata();
  void check_tables();
  void check_tiered();
  void tear_down();

  ClusterSettings settings_;
  async::SimWorld world_;
  History history_;
  std::unique_ptr<SimObjectStore> store_;  // null without remote storage
  SimCluster cluster_;
  Inspector inspector_;
  Clients clients_;
  Auditor auditor_;
  ClusterFaults faults_;
  std::optional<RemoteAuditor> remote_auditor_;
};

}  // namespace strom::sim
