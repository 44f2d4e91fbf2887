#include "remote/compaction/plan.h"

#include <gtest/gtest.h>

namespace strom::remote {
namespace {

using model::Offset;
using model::Timestamp;

// A base of 300 bytes with the offsets 0 to 9, written at time 1000 with a tombstone, and three dirty
// segments of 100 bytes and 10 offsets from the times 2000, 3000 and 4000.
struct CompactionPlans : ::testing::Test {
  CompactionPlans() {
    for (int64_t i = 0; i < 4; ++i) {
      const Offset start(10 * i);
      manifest.append(
          {"id", start, start + 10, start, start + 10, Timestamp(1000 * (i + 1)), i == 0 ? 300u : 100u});
    }
    manifest.segments[0].compacted = {.records = 5, .oldest_tombstone = Timestamp(1000)};
  }

  std::string planned() const {
    const auto plan = plan_compaction(manifest, local_start, topic, retention);
    return plan ? fmt::format("{} {} {}", plan->start, plan->dirty_start, plan->dirty_end) : "none";
  }

  model::RemoteLogManifest manifest;
  Offset local_start{30};
  model::TopicOptions topic{.compacts = true};
  Retention retention{.now = Timestamp(5000)};
};

TEST_F(CompactionPlans, DirtyRatioDecides) {
  EXPECT_EQ(planned(), "0 10 40");
  EXPECT_EQ(dirty_bytes(manifest), 300u);
  topic.min_cleanable_dirty_ratio = 0.51;
  EXPECT_EQ(planned(), "none");
  topic.max_compaction_lag = Millis(4000);
  EXPECT_EQ(planned(), "0 10 40");
  topic.compacts = false;
  EXPECT_EQ(planned(), "none");
}

TEST_F(CompactionPlans, RecentRecordsAndThoseThatTheLakeLacksStay) {
  topic.min_cleanable_dirty_ratio = 0;
  topic.min_compaction_lag = Millis(2000);
  EXPECT_EQ(planned(), "0 10 30");
  retention.lake_end = Offset(29);
  EXPECT_EQ(planned(), "0 10 20");
  retention.lake_end = Offset(0);
  EXPECT_EQ(planned(), "none");
  topic.delete_retention = Millis(4000);
  EXPECT_EQ(planned(), "0 10 10");
}

TEST_F(CompactionPlans, AMirrorsSourceHoldsBackTombstonesButNoCompaction) {
  retention.source_start = Offset(0);
  retention.keeps_tombstones = true;
  EXPECT_EQ(planned(), "0 10 40");
  topic.min_cleanable_dirty_ratio = 1;
  topic.delete_retention = Millis(0);
  EXPECT_EQ(planned(), "none");
  retention.keeps_tombstones = false;
  EXPECT_EQ(planned(), "0 10 10");
}

TEST_F(CompactionPlans, SegmentWithoutARecordCountIsDirty) {
  topic.min_cleanable_dirty_ratio = 1;
  topic.min_compaction_lag = Millis(9000);
  manifest.segments[0].compacted->records.reset();
  EXPECT_EQ(planned(), "0 0 10");
}

TEST_F(CompactionPlans, WaitsWhileReadableOffsetsAreMissingFromTheRemoteLog) {
  manifest.segments.erase(manifest.segments.begin() + 1);
  EXPECT_EQ(planned(), "20 20 40");
  local_start = Offset(10);
  EXPECT_EQ(planned(), "none");
}

}  // namespace
}  // namespace strom::remote
