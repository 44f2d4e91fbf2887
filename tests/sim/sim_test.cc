// Whole servers under seeded faults. A failure prints its seed, and how to run it again (seeds.h).
#include <gtest/gtest.h>

#include "tests/sim/scenario.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class Simulation : public ::testing::Test {
 protected:
  Simulation() { set_up_logging(); }

  static Outcome run(ScenarioSettings settings) {
    Outcome outcome = Scenario(settings).run();
    EXPECT_EQ(outcome.violation, "") << run_again(settings.seed);
    return outcome;
  }

  // The counts of several seeds together must show that a test tests something; those of one may not.
  static void expect_above(size_t count, size_t bound, const char* what) {
    if (many_seeds() && !HasFailure()) EXPECT_GT(count, bound) << what;
  }

  // Runs the seeds up to the first that fails, and adds up what happened in them.
  static Outcome run_all(const std::vector<uint64_t>& seeds, ScenarioSettings settings) {
    Outcome sum;
    for (uint64_t seed : seeds) {
      settings.seed = seed;
      sum.add(run(settings));
      if (HasFailure()) break;
    }
    return sum;
  }
};

// Without faults every batch is appended once, every reader gets to the end, an append wakes the readers that
// wait, and rows are found as they were put.
TEST_F(Simulation, AppendsAndReads) {
  const Outcome sum = run_all(seeds(2, 50), {});
  expect_above(sum.batches, 100, "batches");
  expect_above(sum.puts, 50, "puts");
  expect_above(sum.woken, 0, "readers that an append woke");
  EXPECT_EQ(sum.renewals, 0u);
}

// A process that is killed loses nothing that was acknowledged or read, and writers go on where they were
// (INV-1, INV-5).
TEST_F(Simulation, KillsLoseNothing) {
  const Outcome sum = run_all(seeds(4, 300), {.faults = {Fault::kKill, Fault::kRestart, Fault::kKillTwice}});
  expect_above(sum.restarts, 4, "restarts");
  expect_above(sum.resends, 0, "batches sent again");
}

// A power loss leaves a beginning of each log, with all that was synced.
TEST_F(Simulation, PowerLossLeavesABeginning) {
  const Outcome sum = run_all(seeds(4, 300), {.faults = {Fault::kPowerLoss, Fault::kPowerLossTwice}});
  expect_above(sum.restarts, 4, "restarts");
  expect_above(sum.renewals, 0, "writers that lost a batch");
}

// With strom.log.sync-before-ack a power loss takes nothing that was acknowledged or read: all that was not
// synced was known to nobody (INV-1).
TEST_F(Simulation, SyncedBeforeAckSurvivesPowerLoss) {
  const Outcome sum =
      run_all(seeds(4, 300),
              {.faults = {Fault::kPowerLoss, Fault::kPowerLossTwice, Fault::kKill}, .sync_before_ack = true});
  expect_above(sum.restarts, 4, "restarts");
  expect_above(sum.resends, 0, "batches sent again");
  EXPECT_EQ(sum.renewals, 0u);
}

// After a failed write or sync nothing more is acknowledged. The next start has all that was synced, and
// after a kill all that was acknowledged; it puts it on the disk for good, whatever the failed sync left
// behind.
TEST_F(Simulation, FailingDisksLoseNothingSynced) {
  for (bool sync_before_ack : {false, true}) {
    const Outcome sum =
        run_all(seeds(6, 300), {.faults = {Fault::kFailedSync, Fault::kFullDisk, Fault::kPowerLoss},
                                .rounds = 6,
                                .sync_before_ack = sync_before_ack});
    expect_above(sum.failures, 4, "data directories that failed");
  }
}

// A disk that fills up makes the server refuse writes, not fail; with room again they are taken (D-7).
TEST_F(Simulation, NearlyFullDisksRefuseWrites) {
  const Outcome sum = run_all(seeds(4, 100), {.faults = {Fault::kNearlyFullDisk}, .rounds = 6});
  expect_above(sum.refusals, 0, "writes refused");
  EXPECT_EQ(sum.failures, 0u);
  EXPECT_EQ(sum.restarts, 0u);
}

// Links that break make writers send again; nothing is doubled or reordered (INV-5).
TEST_F(Simulation, BrokenLinksDoubleNothing) {
  const Outcome sum = run_all(seeds(4, 300), {.faults = {Fault::kCutLink}, .rounds = 10});
  expect_above(sum.resends, 0, "batches sent again");
  EXPECT_EQ(sum.renewals, 0u);
}

// Tables and partitions that come and go, under crashes: what was acknowledged holds, drops leave no files
// behind.
TEST_F(Simulation, SchemaChangesHold) {
  const Outcome sum = run_all(seeds(4, 300), {.faults = {Fault::kKill, Fault::kPowerLoss, Fault::kKillTwice},
                                              .schema_changes = true});
  expect_above(sum.changes, 40, "changes");
}

// All of it at once, seed after seed.
TEST_F(Simulation, ManySeeds) {
  ScenarioSettings settings{.faults = {Fault::kRestart, Fault::kKill, Fault::kPowerLoss, Fault::kKillTwice,
                                       Fault::kPowerLossTwice, Fault::kCutLink, Fault::kSlowDisk,
                                       Fault::kFailedSync, Fault::kFullDisk, Fault::kNearlyFullDisk},
                            .rounds = 6,
                            .schema_changes = true};
  for (SeedsFor seeds(5s, 15min); const auto seed = seeds.next();) {
    settings.seed = *seed;
    run(settings);
    if (HasFailure()) break;
  }
}

// One seed is one run: all that clients learn, with its time, is the same again, and so is what chance says
// after it.
TEST_F(Simulation, OneSeedIsOneRun) {
  for (uint64_t seed : seeds(3, 100)) {
    const ScenarioSettings settings{
        .seed = seed, .faults = {Fault::kKill, Fault::kPowerLoss, Fault::kCutLink}, .schema_changes = true};
    const Outcome first = run(settings);
    const Outcome again = run(settings);
    EXPECT_EQ(first.trace_hash, again.trace_hash) << "seed " << seed;
  }
}

}  // namespace
}  // namespace strom::sim
