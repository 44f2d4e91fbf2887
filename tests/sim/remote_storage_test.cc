// Whole clusters that tier their logs and KV snapshots to a simulated S3. RemoteAuditor checks at every
// deletion, and Auditor at every look, that each offset is in one of the tiers; readers start again at offset
// 0.
#include <gtest/gtest.h>

#include "tests/sim/cluster_scenario.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

void run_with_remote_storage(const std::vector<ClusterFault>& faults) {
  set_up_logging();
  Outcome sum;
  for (const uint64_t seed : seeds(1, 40)) {
    const Outcome outcome = ClusterScenario({.seed = seed, .faults = faults, .remote_storage = true}).run();
    ASSERT_EQ(outcome.violation, "") << run_again(seed);
    sum.add(outcome);
  }
  EXPECT_GT(sum.remote_segments, 0u);
  if (many_seeds()) EXPECT_GT(sum.store_faults, 0u);
}

TEST(RemoteSimulation, SlowFailedAndAmbiguousRequestsLoseNoOffset) {
  run_with_remote_storage(
      {ClusterFault::kStoreErrors, ClusterFault::kStoreErrors, ClusterFault::kStoreOutage});
}

TEST(RemoteSimulation, StoreFaultsAmongOtherFaults) {
  run_with_remote_storage({ClusterFault::kStoreErrors, ClusterFault::kStoreOutage,
                           ClusterFault::kCrashAtStoreRequest, ClusterFault::kKill, ClusterFault::kPowerLoss,
                           ClusterFault::kRestart, ClusterFault::kPause, ClusterFault::kCutLink,
                           ClusterFault::kLateLink, ClusterFault::kIsolation});
}

// One bucket and one writer. Whichever server sends a given request to the store crashes there.
class CrashAtStep {
 public:
  explicit CrashAtStep(uint64_t seed)
      : world_(seed),
        history_(world_),
        store_(world_),
        cluster_(world_, 3,
                 {.segment_bytes = "1kb",
                  .min_in_sync = 2,
                  .replication_factor = 3,
                  .max_lag = "3 s",
                  .object_store = &store_}),
        inspector_(world_, history_, &cluster_),
        auditor_(world_, history_, cluster_),
        faults_(world_, history_, cluster_, auditor_, false) {}

  // Returns the first violation.
  std::string run(uint64_t step, bool takes_effect) {
    history_.set_slow_until(async::Instant::never());
    cluster_.metadata().set_session_time(2s);
    cluster_.start().value();
    cluster_.standby().start().value();
    const auto buckets = inspector_.create({"sim", "plain"}, 1);
    RemoteAuditor remote(history_, cluster_, store_, buckets);
    auditor_.watch(buckets);
    auditor_.watch_remote([&](const model::TableBucket& bucket) { return remote.readable_end(bucket); });
    faults_.set_object_store(&store_);
    faults_.crash_at_store_request(step, takes_effect);
    Writer writer(world_, history_, 0, buckets, &cluster_);
    writer.start();
    wait_for("the crash", [&] { return store_.faults() > 0; });
    const size_t segments = remote.segments();
    faults_.finish();
    wait_for("further uploads",
             [&] { return remote.segments() > segments + 2 && auditor_.out_of_sync().empty(); });
    writer.finish();
    wait_for("the writer", [&] { return writer.finished(); });
    wait_for("the deletion of orphans",
             [&] { return auditor_.most_segments() <= 2 && remote.orphans().empty(); });
    if (history_.ok()) inspector_.read_all(Loss::kNothing);
    writer.stop();
    inspector_.close();
    (void)cluster_.stop();
    return history_.violation();
  }

 private:
  void wait_for(std::string_view what, const std::function<bool()>& done) {
    for (const async::Instant end = world_.now() + 90s; history_.ok() && !done();) {
      if (world_.now() > end) history_.violated("timed out waiting for {}", what);
      world_.run_for(20ms);
      faults_.tend();
      auditor_.look();
    }
  }

  async::SimWorld world_;
  History history_;
  SimObjectStore store_;
  SimCluster cluster_;
  Inspector inspector_;
  Auditor auditor_;
  ClusterFaults faults_;
};

// The steps cover the first rounds: listings, the empty manifest, each file of a segment, the commit, the
// deletion of the replaced manifest, and the reads that precede local deletion.
TEST(RemoteSimulation, CrashAtEachStepLosesNoOffsetAndLeavesNoOrphan) {
  set_up_logging();
  constexpr uint64_t kSteps = 48;
  constexpr uint64_t kStride = 3;  // six seeds cover each step, with and without the request's effect
  for (const uint64_t seed : seeds(1, 18)) {
    for (uint64_t step = seed % kStride; step < kSteps; step += kStride) {
      const bool takes_effect = (step + seed) % 2 == 0;
      ASSERT_EQ(CrashAtStep(seed).run(step, takes_effect), "") << "step " << step << "; " << run_again(seed);
    }
  }
}

}  // namespace
}  // namespace strom::sim
