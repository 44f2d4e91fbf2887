// Merges on a simulated machine: whatever fails, every batch stays readable at its offset and time.
#include "remote/merge/merger.h"

#include <random>

#include <gtest/gtest.h>

#include "remote/tiering_testing.h"

namespace strom::remote {
namespace {

using namespace std::chrono_literals;

class MergedLog : public Tiering {
 public:
  explicit MergedLog(uint64_t seed) : Tiering(seed) { write("/remote/.strom_cluster"); }

  bool reads_through(const std::string&) const override { return !clients_download; }
  void enable_merges() { merge = {{.max_bytes = 16 << 20}, &budget, 1s}; }

  // Adds closed segments of one batch each.
  void trickle(uint64_t segments, size_t payload = 10) {
    for (; segments > 0; --segments) {
      site.world.run_for(10ms);
      log::testing::append_to(
          site, *local,
          log::testing::batch({.payload = payload, .writer = std::ssize(times), .sequence = 0}));
      times.push_back(local->max_timestamp());
      site.run(local->roll()).value();
    }
    site.run(local->flush()).value();
  }

  // Uploads 40 segments, which the next round may merge.
  std::shared_ptr<const RemoteLog> leave_unmerged(size_t payload = 10) {
    trickle(40, payload);
    round().value();
    enable_merges();
    return committed();
  }

  void check_rows() {
    ASSERT_EQ(ids().value(), log::testing::numbers(0, std::ssize(times)));
    for (size_t i = 0; i < times.size(); i += 7) {
      ASSERT_EQ(site.run(tiers->offset_for_timestamp(times[i])).value(),
                model::Offset(static_cast<int64_t>(i)));
    }
  }
  size_t segments() { return committed()->manifest.segments.size(); }

  MergeBudget budget;
  std::vector<model::Timestamp> times;
  bool clients_download = false;
};

void run_faulty_merges(MergedLog& log, std::mt19937_64& random) {
  std::vector<ManifestCommit> delayed;
  const auto reliable = log.commit;
  const auto maybe_crash = [&](uint64_t odds) {
    if (random() % odds == 0) log.site.machine.crash(async::Crash::kPowerLoss);
  };
  for (int step = 0; step < 14 && !::testing::Test::HasFailure(); ++step) {
    log.trickle(random() % 12);
    log.before_step = [&] { return maybe_crash(300), random() % 300 == 0; };
    log.commit = [&](const ManifestCommit& commit) {
      const uint64_t fault = random() % 10;
      if (fault == 0) delayed.push_back(commit);
      if (fault == 1) log.apply(commit);
      if (fault == 2) return CommitResult{CommitResult::Outcome::kRejected};
      maybe_crash(10);
      return fault < 2 ? CommitResult{CommitResult::Outcome::kUnknown} : reliable(commit);
    };
    (void)log.round();
    log.before_step = [] { return false; };
    log.commit = reliable;
    if (log.site.runtime->crashed()) log.restart(async::Crash::kPowerLoss);
    if (!delayed.empty() && random() % 2 == 0) log.apply(delayed[random() % delayed.size()]);
    log.check_rows();
  }
}

TEST(Merger, KeepsEveryBatchThroughFaultsAndLeavesNoOrphan) {
  for (uint64_t seed = 1; seed <= 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    MergedLog log(seed);
    log.enable_merges();
    run_faulty_merges(log, random);
    log.site.world.run_for(1min);
    (void)log.round();  // It may learn of a late commit.
    for (int i = 0; i < 2; ++i) log.round().value();
    log.check_rows();
    log.audit().value();
    EXPECT_FALSE(log.tiers->audit().has_damage());
    EXPECT_LE(log.segments(), 22u);
    EXPECT_EQ(log.count_entries(log.committed()->directory), log.segments() + 1);
  }
}

TEST(Merger, TrickleNeedsNoCommitBesideThoseOfItsUploads) {
  MergedLog log(1);
  log.enable_merges();
  for (int upload = 0; upload < 40; ++upload) {
    log.trickle(1);
    log.round().value();
    const std::string manifest = log.node->manifest_path;
    log.site.world.run_for(5s);
    log.round().value();
    ASSERT_EQ(log.node->manifest_path, manifest);
  }
  EXPECT_EQ(log.segments(), 10u);
}

TEST(Merger, SeeksInALargeMergedSegment) {
  MergedLog log(1);
  log.local->set_segment_bytes(1 << 20);
  log.leave_unmerged(40'000);
  log.round().value();
  ASSERT_EQ(log.segments(), 2u);
  log.check_rows();
  const auto merged = log.committed();
  EXPECT_FALSE(log.read(segment_file(merged->directory, merged->manifest.segments[0],
                                     model::local_paths::LogFileKind::kIndex))
                   .empty());
}

TEST(Merger, RebuiltManifestPrefersTheMergedSegmentToItsSources) {
  MergedLog log(1);
  log.leave_unmerged();
  const auto reliable = std::exchange(log.commit, [&](const ManifestCommit& commit) {
    log.apply(commit);
    return CommitResult{CommitResult::Outcome::kUnknown};
  });
  EXPECT_FALSE(log.round().ok());
  log.commit = reliable;
  log.remove(log.node->manifest_path);
  log.restart(async::Crash::kProcess);
  log.audit().value();
  EXPECT_EQ(log.segments(), 2u);
  log.check_rows();
}

TEST(Merger, ReplicaWithTheOldManifestReadsOn) {
  MergedLog log(1);
  log.leave_unmerged();
  TieredLog reader(log.loop(), &log, log::testing::table(), *log.local);
  TieredLog seeker(log.loop(), &log, log::testing::table(), *log.local);
  log.site.run(reader.remote()).value();
  log.site.run(seeker.remote()).value();
  log.round().value();
  ASSERT_EQ(log.segments(), 2u);
  const auto read = log.site.run(reader.read({.from = model::Offset(5), .upper_bound = model::Offset(8)}));
  EXPECT_EQ(log::testing::bases_of(read.value().records), log::testing::numbers(5, 8));
  EXPECT_EQ(log.site.run(seeker.offset_for_timestamp(log.times[9])).value(), model::Offset(9));
}

TEST(Merger, CorruptSourceIsReportedAndStopsNoUpload) {
  // The first position is in the base offset, which the CRC does not cover.
  for (const size_t position : {size_t{0}, size_t{60}}) {
    MergedLog log(1);
    const auto before = log.leave_unmerged();
    const std::string path = log.records_of(before->manifest.segments[20]);
    const Buffer intact = log.read(path);
    Buffer corrupt = intact;
    corrupt.at(position) ^= 1;
    log.write(path, corrupt);
    log.trickle(1);
    log.round().value();
    EXPECT_EQ(log.segments(), 41u);
    log.audit(LogAudit::Depth::kRequested).value();
    EXPECT_TRUE(log.tiers->audit().loss());

    log.site.world.run_for(1min);
    log.write(path, intact);
    log.audit().value();
    log.round().value();
    EXPECT_EQ(log.segments(), 4u);
    log.check_rows();
  }
}

TEST(Merger, OrphanThatCannotBeDeletedStopsMergesButNoUpload) {
  MergedLog log(1);
  const std::string directory = log.leave_unmerged()->directory;
  log.write(directory + "/orphan/file");
  log.tiers->activity().may_have_orphans = true;
  const auto reliable = log.commit;
  log.commit = [&](const ManifestCommit& commit) {
    log.site.disk().break_directory(directory + "/orphan");
    return reliable(commit);
  };
  log.trickle(1);
  EXPECT_FALSE(log.round().ok());
  EXPECT_EQ(log.segments(), 41u);

  log.commit = reliable;
  log.site.disk().break_directory("");
  log.round().value();
  EXPECT_EQ(log.segments(), 2u);
  EXPECT_EQ(log.count_entries(directory), 3u);
  log.check_rows();
}

TEST(Merger, WaitsForDownloadsThatAnEarlierServerMayHaveBegun) {
  MergedLog log(1);
  log.clients_download = true;
  log.leave_unmerged();
  log.round().value();
  EXPECT_EQ(log.segments(), 40u);
  log.site.world.run_for(61s);
  log.round().value();
  EXPECT_EQ(log.segments(), 2u);
}

TEST(MergeBudget, LimitsBytesAtOnceAndSegmentsPerRound) {
  MergeBudget budget;
  const std::vector<model::RemoteSegment> run(256, {.bytes = 64 << 10});
  for (int group = 0; group < 8; ++group) {
    for (int i = 0; i < 4; ++i) EXPECT_TRUE(budget.acquire(run));
    EXPECT_FALSE(budget.acquire(run));
    for (int i = 0; i < 4; ++i) budget.release(run);
  }
  EXPECT_FALSE(budget.acquire(run));
  budget.start_round();
  EXPECT_TRUE(budget.acquire(run));
}

}  // namespace
}  // namespace strom::remote
