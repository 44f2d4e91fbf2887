// The limits of WriterState: who is evicted, who may resume, and that all replicas agree.
#include <random>

#include <gtest/gtest.h>

#include "log/log_testing.h"
#include "log/writer_snapshot.h"
#include "model/writer_ranges.h"

namespace strom::log {
namespace {

constexpr int64_t kLongIdleMs = WriterState::kRetryTime.count();

struct LimitedWriters {
  explicit LimitedWriters(WriterLimits limits) { state.limit(limits); }

  ErrorCode add(int64_t writer, int32_t sequence, bool may_resume = false) {
    WriterStateUpdate update(state, AppendOrigin::kLeader, may_resume);
    const auto original = update.add(model::WriterId(writer), {model::BatchSequence(sequence), end, 0, now});
    if (!original.ok()) return original.code();
    if (*original) return ErrorCode::kDuplicateSequence;
    update.commit();
    end = end.next();
    return ErrorCode::kNone;
  }
  bool knows(int64_t writer) const { return state.windows().contains(model::WriterId(writer)); }

  WriterState state;
  model::Offset end{0};
  model::Timestamp now{1'700'000'000'000};
};

TEST(WriterEviction, OnlyAWriterThatMayHaveBeenEvictedResumes) {
  LimitedWriters log({.writers = 2});
  for (const auto& [writer, sequence] : {std::pair(1, 0), {2, 0}, {1, 1}, {3, 0}}) {
    log.now = log.now + kLongIdleMs;
    ASSERT_EQ(log.add(writer, sequence), ErrorCode::kNone);
  }
  EXPECT_TRUE(log.knows(1));
  EXPECT_EQ(log.add(1, 3, true), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(log.add(4, 1, true), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(log.add(2, 1), ErrorCode::kUnknownWriterId);
  EXPECT_EQ(log.add(2, 1, true), ErrorCode::kNone);
  EXPECT_EQ(log.add(2, 1, true), ErrorCode::kDuplicateSequence);
}

TEST(WriterEviction, RecentWritersStayUpToTheBurstLimit) {
  LimitedWriters log({.writers = 2});
  for (int64_t writer = 0; writer < 30; ++writer) ASSERT_EQ(log.add(writer, 0), ErrorCode::kNone);
  EXPECT_EQ(log.state.size(), 10u);
  EXPECT_EQ(log.add(20, 0), ErrorCode::kDuplicateSequence);
  log.now = log.now + kLongIdleMs;
  EXPECT_EQ(log.add(20, 1), ErrorCode::kNone);
  EXPECT_EQ(log.state.size(), 2u);
}

TEST(WriterEviction, KeysAndSourcesAreNeverEvicted) {
  LimitedWriters log({.writers = 1, .keys = 20});
  const model::SourcePoint source{model::SourceId(1), model::SourcePosition(5)};
  ASSERT_EQ(log.add(source.writer().value, source.sequence().value), ErrorCode::kNone);
  const int64_t key = model::kSingleBatchWriters.first;
  for (int64_t i = 0; i < 20; ++i) ASSERT_EQ(log.add(key + i, 7), ErrorCode::kNone);
  log.now = log.now + model::kSingleBatchWriters.lifetime.count();
  for (int64_t writer = 0; writer < 50; ++writer) ASSERT_EQ(log.add(writer, 0), ErrorCode::kNone);
  EXPECT_EQ(log.add(key + 20, 7), ErrorCode::kOperationNotAttempted);
  for (int64_t i = 0; i < 20; ++i) EXPECT_EQ(log.add(key + i, 7), ErrorCode::kDuplicateSequence);
  log.now = log.now + 1;
  EXPECT_EQ(log.add(key + 20, 7), ErrorCode::kNone);
  EXPECT_FALSE(log.knows(key + 19));
  EXPECT_EQ(log.state.sources().position(source.source), source.position);
}

// The follower takes the batches in groups of any size, and restarts from snapshots.
TEST(WriterEviction, ReplicasAgreeAndKeepTheMostRecentWriters) {
  for (uint32_t seed = 0; seed < 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const WriterLimits limits{.writers = 1 + random() % 4};
    LimitedWriters leader(limits);
    LimitedWriters follower(limits);
    std::map<int64_t, int32_t> sequences;
    std::vector<int64_t> newest_first;
    for (int round = 0; round < 40; ++round) {
      WriterStateUpdate update(follower.state, AppendOrigin::kFollower);
      for (size_t left = 1 + random() % 12; left > 0; --left) {
        const auto id = static_cast<int64_t>(random() % 30);
        const int64_t writer = seed % 2 == 0 ? id : model::Producer{id, 0}.writer().value;
        leader.now = leader.now + (random() % 20 == 0 ? kLongIdleMs : 1);
        const WrittenBatch batch{model::BatchSequence(sequences[writer]++), leader.end, 0, leader.now};
        ASSERT_EQ(leader.add(writer, batch.sequence.value, true), ErrorCode::kNone);
        ASSERT_TRUE(update.add(model::WriterId(writer), batch).ok());
        std::erase(newest_first, writer);
        newest_first.insert(newest_first.begin(), writer);
      }
      update.commit();
      ASSERT_LE(leader.state.size(), WriterState::kBurstFactor * limits.writers);
      ASSERT_GE(leader.state.size(), std::min(limits.writers, newest_first.size()));
      for (size_t i = 0; i < leader.state.size(); ++i) ASSERT_TRUE(leader.knows(newest_first[i]));
      const std::string json = make_writer_snapshot(follower.state, leader.end).json;
      ASSERT_EQ(json, make_writer_snapshot(leader.state, leader.end).json);
      if (random() % 4 != 0) continue;
      follower.state = parse_writer_snapshot(json, leader.end).value();
      ASSERT_EQ(follower.state.limit(limits), 0u);
    }
  }
}

TEST(WriterEviction, SnapshotsAboveTheLimitShrinkWhenTheyAreRead) {
  testing::SimSite site(1, testing::small_segments());
  auto log = site.log();
  testing::fill_ids(site, *log, 0, 60);
  site.close(std::move(log));
  site.config.writer_limits.writers = 1;
  site.restart(true);
  log = site.log();
  EXPECT_EQ(log->writer_count(), 5u);
  const model::Offset base = log->segments().back().base_offset;
  const std::string json = site.run(log->writers_at(base)).value();
  EXPECT_EQ(parse_writer_snapshot(json, base).value().size(), 5u);
  EXPECT_EQ(to_string(site.runtime->disk().read_file(snapshot_path(log->path(), base)).value()), json);
  EXPECT_TRUE(testing::try_append(site, *log, 59).value().duplicate);
  site.close(std::move(log));
}

}  // namespace
}  // namespace strom::log
