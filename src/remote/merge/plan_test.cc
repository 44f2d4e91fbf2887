// Merge plans against a model of a bucket that gets a small segment every five minutes.
#include "remote/merge/plan.h"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

namespace strom::remote {
namespace {

using namespace std::chrono_literals;

// The segment with offset n is uploaded at time_of(n).
struct TrickleModel {
  static constexpr int64_t kPerDay = 288;
  static model::Timestamp time_of(model::Offset offset) {
    return model::Timestamp(1'700'000'000'000 + offset.value * 300'000);
  }

  void upload(uint64_t bytes) {
    segments.push_back({"", end, end + 1, end, end + 1, time_of(end), bytes});
    end = end + 1;
    uploaded_bytes += bytes;
    while (expires && time_of(end) - segments.front().max_timestamp > policy.lifetime.count())
      segments.erase(segments.begin());
  }

  // Returns whether anything was merged.
  bool merge() {
    const std::vector<SegmentRun> runs = plan_merges(segments, policy, time_of(end));
    for (size_t i = runs.size(); i > 0; --i) {
      const SegmentRun run = runs[i - 1];
      const auto first = segments.begin() + (run.data() - segments.data());
      first->bytes = bytes_of(run);
      first->end = first->logical_end = run.back().end;
      first->max_timestamp = run.back().max_timestamp;
      EXPECT_LE(first->bytes, policy.max_bytes);
      const int64_t span = first->max_timestamp - time_of(first->start);
      EXPECT_LE(span, std::max<int64_t>(Millis(6h).count(), (time_of(end) - first->max_timestamp) / 2));
      EXPECT_TRUE(!expires || span <= policy.lifetime.count() / 8);
      merged_bytes += first->bytes;
      ++merges;
      segments.erase(first + 1, first + std::ssize(run));
    }
    return !runs.empty();
  }

  MergePolicy policy{.max_bytes = 16 << 20};
  bool expires = false;
  std::vector<model::RemoteSegment> segments;
  model::Offset end{0};
  uint64_t uploaded_bytes = 0;
  uint64_t merged_bytes = 0;
  int64_t merges = 0;
};

TEST(MergePlan, YearOfTrickleKeepsFewSegments) {
  TrickleModel log;
  size_t most = 0;
  while (log.end.value < 365 * TrickleModel::kPerDay) {
    log.upload(100);
    if (log.end.value % 8 == 0) log.merge();
    most = std::max(most, log.segments.size());
  }
  EXPECT_LE(most, 70u);
  EXPECT_LE(log.merged_bytes, 7 * log.uploaded_bytes);
  EXPECT_LE(log.merges, log.end.value / 10);
}

TEST(MergePlan, BoundsRewritesAndTheDelayOfExpiryForAnySizes) {
  for (uint64_t seed = 1; seed <= 12 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    TrickleModel log;
    log.expires = true;
    log.policy.lifetime = std::chrono::hours(1 + random() % 170);
    while (log.end.value < 8 * TrickleModel::kPerDay) {
      log.upload(50 + random() % (uint64_t{1} << (random() % (2 * seed))));
      log.merge();
    }
    EXPECT_LE(log.segments.size(), 130 + 3 * bytes_of(log.segments) / (2 << 20));
    EXPECT_LE(log.merged_bytes, 3 * log.uploaded_bytes);
  }
}

TEST(MergePlan, WorksOffABacklogAlsoIfItsExpiryIsHeldBack) {
  for (const Millis lifetime : {Millis(0), Millis(1h)}) {
    TrickleModel log;
    log.policy.lifetime = lifetime;
    while (log.end.value < 60 * TrickleModel::kPerDay) log.upload(100);
    int rounds = 0;
    while (log.merge()) ++rounds;
    EXPECT_LE(rounds, 80);
    EXPECT_LE(log.segments.size(), 80u);
    EXPECT_LE(log.merged_bytes, 4 * log.uploaded_bytes);
  }
}

TEST(MergePlan, StopsAtGapsAndAtLargeCompactedOrYoungSegments) {
  TrickleModel log;
  for (int i = 0; i < 20; ++i) log.upload(i == 4 ? 2 << 20 : 100);
  log.segments[9].compacted.emplace();
  log.segments.erase(log.segments.begin() + 14);
  const model::Timestamp later = TrickleModel::time_of(log.end + TrickleModel::kPerDay);
  std::vector<std::pair<int64_t, int64_t>> ranges;
  for (const SegmentRun run : plan_merges(log.segments, log.policy, later))
    ranges.emplace_back(run.front().start.value, run.back().end.value);
  EXPECT_EQ(ranges, (decltype(ranges){{0, 4}, {5, 9}, {10, 14}, {15, 20}}));
  log.policy.min_age = 48h;
  EXPECT_TRUE(plan_merges(log.segments, log.policy, later).empty());
  EXPECT_TRUE(plan_merges(log.segments, {}, later).empty());
}

TEST(MergePlan, PolicyFollowsTheTablesRetention) {
  model::TableOptions options;
  EXPECT_EQ(MergePolicy::of(options, 4000).lifetime, options.log_ttl);
  options.lake_enabled = true;
  options.lake_release_log_after = 1h;
  EXPECT_EQ(MergePolicy::of(options, 4000).lifetime, 1h);
  options.topic.segment_bytes = 2000;
  EXPECT_EQ(MergePolicy::of(options, 4000).max_bytes, 2000u);
  options.topic.retention_bytes = 8000;
  EXPECT_EQ(MergePolicy::of(options, 4000).max_bytes, 1000u);
}

}  // namespace
}  // namespace strom::remote
