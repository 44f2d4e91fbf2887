// WriterState with Kafka producers, whose sequences count records.
#include <random>

#include <gtest/gtest.h>

#include "log/writer_snapshot.h"
#include "log/writer_state.h"

namespace strom::log {
namespace {

constexpr model::Timestamp kIssuedAt{1'000'000};
constexpr model::Producer kProducer{kIssuedAt.value * model::Producer::kIdsPerMillisecond, 0};
constexpr model::Producer kNextEpoch{kProducer.id, 1};

struct SentBatch {
  model::Producer producer;
  int32_t first = 0;
  int32_t count = 1;
};

struct ProducerLog {
  // Returns the offset of the batch, or of its original.
  Result<int64_t> add(const SentBatch& sent, AppendOrigin origin = AppendOrigin::kLeader) {
    WriterStateUpdate update(state, origin, may_resume);
    const model::BatchSequence last(static_cast<int32_t>((int64_t{sent.first} + sent.count - 1) & INT32_MAX));
    const auto original = STROM_TRY(
        update.add(sent.producer.writer(), {last, end + (sent.count - 1), sent.count - 1, kIssuedAt}));
    if (original) return original->base_offset().value;
    update.commit();
    end = end + sent.count;
    return end.value - sent.count;
  }
  void restart() { state = parse_writer_snapshot(make_writer_snapshot(state, end).json, end).value(); }

  WriterState state;
  model::Offset end{0};
  bool may_resume = false;
};

// A follower that takes over, also after a restart, finds each of the last five batches as its leader would.
TEST(ProducerState, RetriesAreDuplicatesAfterAFailover) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    std::mt19937_64 random(seed);
    ProducerLog follower;
    std::vector<std::pair<SentBatch, int64_t>> sent;
    int32_t next = seed % 2 == 0 ? 0 : INT32_MAX - 300;  // the sequence wraps
    for (int i = 0; i < 8; ++i) {
      const SentBatch batch{kProducer, next, static_cast<int32_t>(1 + random() % 100)};
      sent.emplace_back(batch, follower.add(batch, AppendOrigin::kFollower).value());
      next = static_cast<int32_t>((int64_t{next} + batch.count) & INT32_MAX);
      if (random() % 4 == 0) follower.restart();
    }
    EXPECT_EQ(follower.add(sent[2].first).code(), ErrorCode::kOutOfOrderSequence);
    for (const auto& [batch, offset] : std::span(sent).subspan(3))
      EXPECT_EQ(follower.add(batch).value(), offset) << seed;
    EXPECT_EQ(follower.add({kProducer, next + 1}).code(), ErrorCode::kOutOfOrderSequence);
    EXPECT_EQ(follower.add({kProducer, next}).value(), sent.back().second + sent.back().first.count);
  }
}

TEST(ProducerState, ADuplicateHasTheSameFirstAndLastSequence) {
  ProducerLog log;
  ASSERT_TRUE(log.add({kProducer, 0, 10}).ok());
  EXPECT_EQ(log.add({kProducer, 5, 5}).code(), ErrorCode::kOutOfOrderSequence);
}

TEST(ProducerState, ANewEpochStartsAtZeroAndFencesTheOldOne) {
  ProducerLog log;
  ASSERT_TRUE(log.add({kProducer, 0, 3}).ok());
  EXPECT_EQ(log.add({kNextEpoch, 3}).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(log.add({kNextEpoch, 0}).value(), 3);
  for (int i = 0; i < 2; ++i, log.restart()) {
    EXPECT_EQ(log.add({kProducer, 3}).code(), ErrorCode::kInvalidProducerId);
    EXPECT_EQ(log.add({kProducer, 0, 3}).code(), ErrorCode::kInvalidProducerId);
  }
}

TEST(ProducerState, OnlyAnUnknownProducerResumesAnywhere) {
  ProducerLog log;
  EXPECT_EQ(log.add({kProducer, 7}).code(), ErrorCode::kUnknownWriterId);
  ASSERT_TRUE(log.add({kProducer, 0, 7}).ok());
  log.may_resume = true;
  EXPECT_EQ(log.add({kProducer, 9}).code(), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(log.state.expire(kIssuedAt + 1), 1u);
  EXPECT_EQ(log.add({kProducer, 7}).value(), 7);
}

}  // namespace
}  // namespace strom::log
