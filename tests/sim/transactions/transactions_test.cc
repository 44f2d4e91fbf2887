// Kafka transactions in a simulated cluster, through the Kafka listener. The ledger checks for the anomalies
// that Jepsen looks for: aborted reads, lost writes, torn transactions, duplicates, conflicting offsets and
// stuck consumers.
#include <gmock/gmock.h>

#include "tests/sim/seeds.h"
#include "tests/sim/transactions/transaction_world.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

void run_storms(TransactionWorld& cluster, const std::vector<ClusterFault>& kinds, int storms) {
  for (int storm = 0; storm < storms; ++storm) {
    for (uint64_t count = cluster.world.random(1, 3); count > 0; --count)
      cluster.faults.add(kinds[cluster.world.random(0, kinds.size() - 1)], 4s);
    cluster.run_for(6s);
  }
}

TEST(TransactionSimulation, NoAnomalyUnderFaults) {
  using enum ClusterFault;
  for (const uint64_t seed : seeds(3, 100)) {
    SCOPED_TRACE(run_again(seed));
    // With some seeds, the search for hanging transactions meets live ones, which it must spare.
    TransactionWorld cluster(seed, {.hanging_after = seed % 3 == 0 ? "1 s" : "10 min"});
    cluster.watch_replicas();
    run_storms(cluster,
               {kKill, kKill, kPowerLoss, kRestart, kPause, kCutLink, kLateLink, kIsolation, kSlowDisk,
                kEmptiedDisk, kStoreErrors, kCrashAtStoreRequest},
               4);
    ASSERT_EQ(cluster.finish(), "");
    EXPECT_GT(cluster.ledger.totals().committed, 10U);
    EXPECT_GT(cluster.ledger.totals().aborted, 3U);
    EXPECT_GT(cluster.repeated_markers, 10U);
  }
}

TEST(TransactionSimulation, NoAnomalyWithoutWriterSnapshots) {
  using enum ClusterFault;
  for (const uint64_t seed : seeds(1, 40)) {
    SCOPED_TRACE(run_again(seed));
    TransactionWorld cluster(seed, {});
    for (int round = 0; round < 3; ++round) {
      run_storms(cluster, {kKill, kRestart}, 1);
      cluster.delete_writer_snapshots();
    }
    cluster.run_for(4s);
    ASSERT_EQ(cluster.finish(), "");
  }
}

TEST(TransactionSimulation, ARestoreLeavesNoTransactionOpenAndShowsNoAbortedRecord) {
  using enum ClusterFault;
  for (const uint64_t seed : seeds(1, 60)) {
    SCOPED_TRACE(run_again(seed));
    TransactionWorld cluster(seed, {.hanging_after = "5 s"});
    for (int round = 0; round < 2 && cluster.history.ok(); ++round) {
      run_storms(cluster, {kKill, kRestart, kLateLink}, 1);
      cluster.run_for(Millis(cluster.world.random(0, 3'000)));
      cluster.restore();
    }
    cluster.run_for(4s);
    ASSERT_EQ(cluster.finish(), "");
  }
}

// A repeated marker then ends the producer's next transaction.
TEST(TransactionSimulation, FindsAnAnomalyIfTransactionNumbersAreIgnored) {
  std::string found;
  for (uint64_t seed = 1; seed <= 5 && found.empty(); ++seed) {
    TransactionWorld cluster(seed, {.checks_transaction_numbers = false});
    cluster.run_for(20s);
    found = cluster.finish();
    cluster.expects_violation = true;
  }
  EXPECT_THAT(found, ::testing::ContainsRegex("aborted read|lost write|torn transaction"));
}

}  // namespace
}  // namespace strom::sim
