// Whole clusters under seeded faults that overlap. A failure prints its seed, and how to run it again
// (seeds.h).
#include "tests/sim/cluster_scenario.h"

#include <gtest/gtest.h>

#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class ClusterSimulation : public ::testing::Test {
 protected:
  ClusterSimulation() { set_up_logging(); }

  static Outcome run(ClusterSettings settings, uint64_t seed) {
    settings.seed = seed;
    Outcome outcome = ClusterScenario(settings).run();
    EXPECT_EQ(outcome.violation, "") << run_again(seed);
    return outcome;
  }

  // Runs a few seeds up to the first that fails, and adds up what happened in them.
  static Outcome run_some(const ClusterSettings& settings) {
    Outcome sum;
    for (const uint64_t seed : seeds(settings.file_faults ? 1 : 2, 40)) {
      if (!HasFailure()) sum.add(run(settings, seed));
    }
    return sum;
  }
};

// Without faults nobody sends anything twice, and nobody else comes to lead.
TEST_F(ClusterSimulation, AppendsAndReads) {
  const Outcome sum = run_some({});
  EXPECT_EQ(sum.renewals, 0u);
  EXPECT_EQ(sum.restarts, 0u);
  EXPECT_EQ(sum.resends, 0u);
}

// Servers that are killed, or restarted one after the other (D-24, D-45): nothing is lost, doubled or
// reordered, whoever leads.
TEST_F(ClusterSimulation, RestartsLoseNothing) {
  const Outcome sum = run_some({.faults = {ClusterFault::kKill, ClusterFault::kRestart}});
  if (many_seeds() && !HasFailure()) EXPECT_GT(sum.restarts, 0u);
}

// With strom.log.sync-before-ack all servers may lose their power, in turn or together.
TEST_F(ClusterSimulation, SyncedBeforeAckSurvivesPowerLoss) {
  run_some({.faults = {ClusterFault::kPowerLoss, ClusterFault::kPowerLoss, ClusterFault::kBrokenDisk},
            .sync_before_ack = true});
}

// Links that fail, with a sign or without, and processes that are paused: no leader that was replaced
// acknowledges anything.
TEST_F(ClusterSimulation, NobodyLeadsBesideAnother) {
  run_some({.faults = {ClusterFault::kPause, ClusterFault::kCutLink, ClusterFault::kLateLink,
                       ClusterFault::kIsolation}});
}

// No session expires, so every election is due to a verdict on a server or coordinator that is running.
TEST_F(ClusterSimulation, WrongVerdictsLoseNothing) {
  const Outcome calm = run_some({.storms = 1});
  const Outcome sum = run_some({.faults = {ClusterFault::kWrongVerdict}, .session_time = 10min});
  if (!many_seeds() || HasFailure()) return;
  EXPECT_GT(sum.elections, calm.elections);
  EXPECT_GT(sum.standbys, calm.standbys);
}

// With the default minimum ISR of 1, nothing but the verdict's own rules protects the last replica.
TEST_F(ClusterSimulation, WrongVerdictsAmongCrashes) {
  run_some(
      {.faults = {ClusterFault::kWrongVerdict, ClusterFault::kWrongVerdict, ClusterFault::kKill,
                  ClusterFault::kKill, ClusterFault::kRestart, ClusterFault::kPause, ClusterFault::kLateLink},
       .schema_changes = true,
       .session_time = 10min,
       .min_in_sync = 1});
}

// No session expires, and servers crash while others are under a stall verdict.
TEST_F(ClusterSimulation, StallVerdictsLoseNothing) {
  for (const uint64_t seed : seeds(1, 60)) {
    run({.faults = {ClusterFault::kStall, ClusterFault::kStall, ClusterFault::kStall, ClusterFault::kKill,
                    ClusterFault::kPause},
         .session_time = 10min,
         .min_in_sync = seed % 4 < 2 ? 1 : 2},
        seed);
    if (HasFailure()) break;
  }
}

// While one replica is intact, all rows return without an operator (INV-13).
TEST_F(ClusterSimulation, LostFilesAreReplicatedAgain) {
  const Outcome sum =
      run_some({.faults = {ClusterFault::kRemovedFiles, ClusterFault::kRollback, ClusterFault::kFlippedBit},
                .file_faults = true});
  if (many_seeds() && !HasFailure()) EXPECT_GT(sum.failures, 0u);
}

TEST_F(ClusterSimulation, LostFilesAmongOtherFaults) {
  run_some(
      {.faults = {ClusterFault::kRemovedFiles, ClusterFault::kRollback, ClusterFault::kFlippedBit,
                  ClusterFault::kKill, ClusterFault::kPowerLoss, ClusterFault::kRestart, ClusterFault::kPause,
                  ClusterFault::kCutLink, ClusterFault::kLateLink, ClusterFault::kIsolation},
       .file_faults = true});
}

// All of it at once, seed after seed.
TEST_F(ClusterSimulation, ManySeeds) {
  const ClusterSettings settings{
      .faults = {ClusterFault::kKill, ClusterFault::kPowerLoss, ClusterFault::kRestart, ClusterFault::kPause,
                 ClusterFault::kCutLink, ClusterFault::kLateLink, ClusterFault::kIsolation,
                 ClusterFault::kWrongVerdict, ClusterFault::kSlowDisk, ClusterFault::kBrokenDisk},
      .schema_changes = true};
  ClusterSettings with_stalls = settings;
  with_stalls.faults.insert(with_stalls.faults.end(), 4, ClusterFault::kStall);
  for (SeedsFor seeds(10s, 20min); const auto seed = seeds.next();) {
    run(*seed % 11 < 4 ? with_stalls : settings, *seed);
    if (HasFailure()) break;
  }
}

// One seed is one run.
TEST_F(ClusterSimulation, OneSeedIsOneRun) {
  const ClusterSettings settings{
      .faults = {ClusterFault::kKill, ClusterFault::kPause, ClusterFault::kIsolation}};
  for (const uint64_t seed : seeds(1, 10))
    EXPECT_EQ(run(settings, seed).trace_hash, run(settings, seed).trace_hash) << "seed " << seed;
}

}  // namespace
}  // namespace strom::sim
