// Which log an unclean election prefers.
#include "coordinator/best_log.h"

#include <gtest/gtest.h>

namespace strom::coordinator {
namespace {

LogEnd committed_log(int64_t committed, int64_t end) {
  return {.offset = model::Offset(end), .committed = model::Offset(committed)};
}

// Servers 0 and 1 have these logs. Server 1 was in the last ISR.
int32_t best_of_two(BucketState bucket, LogEnd first, LogEnd second, Elector elector = Elector::kOperator) {
  bucket.leadership.unclean.emplace_back(1);
  return best_log(bucket, {ServerId(0), ServerId(1)}, {{ServerId(0), first}, {ServerId(1), second}}, elector)
      .value;
}

TEST(BestLog, ALogThatASnapshotWouldReplaceCountsUpToThatSnapshot) {
  BucketState bucket;
  bucket.leadership.unclean.emplace_back(0);
  EXPECT_EQ(best_of_two(bucket, committed_log(70, 190), committed_log(170, 180)), 0);
  bucket.snapshots.emplace_back().log_offset = model::Offset(160);
  EXPECT_EQ(best_of_two(bucket, committed_log(70, 190), committed_log(170, 180)), 1);
  EXPECT_EQ(best_of_two(bucket, committed_log(160, 190), committed_log(170, 180)), 0);
  EXPECT_EQ(best_of_two(bucket, committed_log(70, 190), committed_log(160, 160)), 1) << "it keeps its log";
  EXPECT_EQ(best_of_two(bucket, committed_log(70, 180), committed_log(70, 190)), 1);
}

TEST(BestLog, AnAutomaticElectionCountsALogPastTheSnapshotWhole) {
  BucketState bucket;
  bucket.snapshots.emplace_back().log_offset = model::Offset(160);
  EXPECT_EQ(best_of_two(bucket, committed_log(160, 160), committed_log(70, 162), Elector::kCoordinator), 1);
  EXPECT_EQ(best_of_two(bucket, committed_log(160, 160), committed_log(70, 150), Elector::kCoordinator), 0);
}

TEST(BestLog, ADeposedLeaderDoesNotReplaceCommittedRows) {
  EXPECT_EQ(best_of_two({}, committed_log(150, 200), committed_log(170, 170)), 1);
  EXPECT_EQ(best_of_two({}, committed_log(150, 200), committed_log(150, 170)), 0);
}

TEST(BestLog, ALogWithoutACommittedOffsetCountsWhole) {
  BucketState bucket;
  bucket.snapshots.emplace_back().log_offset = model::Offset(160);
  EXPECT_EQ(best_of_two(bucket, {.offset = model::Offset(190)}, committed_log(170, 180)), 0);
  EXPECT_EQ(best_of_two(bucket, committed_log(170, 190), {.offset = model::Offset(180)}), 0);
  EXPECT_EQ(best_log(bucket, {ServerId(0)}, {}, Elector::kOperator), model::kNoServer);
}

}  // namespace
}  // namespace strom::coordinator
