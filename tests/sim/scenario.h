// Scenario: one run from one seed: a server, writers, readers and schema changes, and faults in between.
// After each restart, and at the end, what the clients know is compared with what the server has.
//     Scenario scenario({.seed = 7, .faults = {Fault::kKill}});
//     Outcome outcome = scenario.run();      // outcome.violation is empty when every promise was kept
#pragma once

#include "tests/sim/clients.h"
#include "tests/sim/sim_server.h"

namespace strom::sim {

enum class Fault {
  kRestart,  // orderly
  kKill,     // kill -9
  kPowerLoss,
  kKillTwice,  // a second time while the server starts
  kPowerLossTwice,
  kCutLink,  // of one client or of all
  kSlowDisk,
  // A write or sync fails; later the server is killed or loses power, and starts with a disk that works.
  kFailedSync,
  kFullDisk,
  kNearlyFullDisk,  // for a while; the server goes on by itself
};

struct ScenarioSettings {
  uint64_t seed = 1;
  std::vector<Fault> faults;     // those to choose from; one may stand more than once
  int rounds = 4;                // how many faults there are
  std::optional<size_t> shards;  // else 1 to 3, sometimes 8 or 32
  bool sync_before_ack = false;  // then a power loss takes nothing that a client knows of
  bool schema_changes = false;
};

class Scenario {
 public:
  explicit Scenario(const ScenarioSettings& settings);
  Outcome run();

 private:
  void set_up();
  void do_fault(Fault fault);
  void restart(Fault fault);
  void start_again(Fault fault);
  void break_disk(Fault fault);
  void fill_disk();
  void cut_link();
  void slow_disk();
  void note_synced();
  void set_links(bool up);
  void bring_to_end();
  void tear_down();

  ScenarioSettings settings_;
  async::SimWorld world_;
  History history_;
  SimServer server_;
  Inspector inspector_;
  Clients clients_;
  size_t restarts_ = 0;
  size_t failures_ = 0;
};

}  // namespace strom::sim
