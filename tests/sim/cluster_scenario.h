// ClusterScenario: one run from one seed: a cluster with three replicas of each bucket, two of which must be
// in sync, all kinds of clients, and faults that overlap. Whatever goes wrong, nothing that anybody was told
// of may get lost; soon after the last fault all is well.
//     ClusterScenario scenario({.seed = 7, .faults = {ClusterFault::kKill, ClusterFault::kPause}});
//     Outcome outcome = scenario.run();      // outcome.violation is empty when every promise was kept
#pragma once

#include "tests/sim/clients.h"
#include "tests/sim/cluster_faults.h"

namespace strom::sim {

struct ClusterSettings {
  uint64_t seed = 1;
  std::vector<ClusterFault> faults;  // those to choose from; one may stand more than once
  int storms = 3;                    // how often some of them come together
  bool sync_before_ack = false;      // then all servers may lose their power, else one at a time
  bool schema_changes = false;
  // Small segments; after some storms, directories are swapped or the metadata is wiped.
  bool file_faults = false;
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
  void tear_down();

  ClusterSettings settings_;
  async::SimWorld world_;
  History history_;
  SimCluster cluster_;
  Inspector inspector_;
  Clients clients_;
  Auditor auditor_;
  ClusterFaults faults_;
};

}  // namespace strom::sim
