// The transactions of a WriterState, against a model that keeps every batch.
#include <map>
#include <random>

#include <gtest/gtest.h>

#include "log/writer_snapshot.h"

namespace strom::log {
namespace {

using format::TransactionRole;
using model::Offset;
using model::Producer;

struct TransactionalLog {
  void add(Producer producer, TransactionRole role, int32_t sequence = 0, int32_t records = 1) {
    format::LogBatchHeader batch;
    batch.base_offset = end;
    batch.commit_timestamp = now;
    batch.attributes = static_cast<uint8_t>(role);
    batch.last_offset_delta = records - 1;
    batch.writer = producer.writer();
    batch.sequence = model::BatchSequence(sequence);
    end = batch.next_offset();
    state.replay(batch);
    if (keeps_batches) batches.push_back(batch);
  }
  // Returns the leader's verdict on a batch of one record.
  ErrorCode verdict(Producer producer, int32_t sequence) {
    WriterStateUpdate update(state, AppendOrigin::kLeader);
    return update.add(producer.writer(), {model::BatchSequence(sequence), end, 0, now}).code();
  }
  std::string snapshot() const { return make_writer_snapshot(state, end).json; }
  void restart() { state = parse_writer_snapshot(snapshot(), end).value(); }

  // The model: each batch looks for the next marker of its producer.
  const format::LogBatchHeader* marker_after(size_t batch) const {
    for (const format::LogBatchHeader& later : std::span(batches).subspan(batch)) {
      if (later.is_marker() && Producer::of(later.writer).id == Producer::of(batches[batch].writer).id)
        return &later;
    }
    return nullptr;
  }
  Offset expected_stable(Offset high_watermark) const {
    for (size_t i = 0; i < batches.size() && batches[i].base_offset < high_watermark; ++i) {
      if (batches[i].transaction_role() != TransactionRole::kData) continue;
      const format::LogBatchHeader* marker = marker_after(i);
      if (marker == nullptr || marker->base_offset >= high_watermark) return batches[i].base_offset;
    }
    return high_watermark;
  }
  std::vector<model::AbortedRange> expected_aborted(Offset from) const {
    std::map<Offset, model::AbortedRange> by_marker;
    for (size_t i = 0; i < batches.size(); ++i) {
      const auto* marker =
          batches[i].transaction_role() == TransactionRole::kData ? marker_after(i) : nullptr;
      if (marker == nullptr || marker->transaction_role() != TransactionRole::kAbort) continue;
      if (marker->base_offset < from) continue;
      by_marker.try_emplace(
          marker->base_offset,
          model::AbortedRange{Producer::of(marker->writer).id, batches[i].base_offset, marker->base_offset});
    }
    std::vector<model::AbortedRange> ranges;
    ranges.reserve(by_marker.size());
    for (const auto& [marker, range] : by_marker) ranges.push_back(range);
    return ranges;
  }

  WriterState state;
  Offset end{0};
  model::Timestamp now{1'000'000};
  bool keeps_batches = true;
  std::vector<format::LogBatchHeader> batches;
};

void add_random_batch(TransactionalLog& log, std::vector<Producer>& producers, std::mt19937_64& random) {
  Producer& producer = producers[random() % producers.size()];
  const uint64_t choice = random() % 10;
  const auto count = static_cast<int32_t>(1 + random() % 3);
  if (choice < 5) return log.add(producer, TransactionRole::kData, count, count);
  if (choice == 5) return log.add({100 + static_cast<int64_t>(random() % 40), 0}, TransactionRole::kNone);
  if (random() % 2 == 0) ++producer.epoch;
  log.add(producer, choice < 8 ? TransactionRole::kCommit : TransactionRole::kAbort,
          static_cast<int32_t>(log.end.value));
}

TEST(TransactionState, MatchesTheModelThroughRollsRestartsAndEviction) {
  constexpr WriterLimits kLimits{.writers = 1};
  for (uint64_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    std::vector<Producer> producers;
    for (int64_t id = 0; id <= static_cast<int64_t>(seed % 8); ++id) producers.push_back({id, 0});
    TransactionalLog log;
    Offset high_watermark(0);
    Offset segment(0);
    for (int step = 0; step < 120; ++step) {
      log.state.limit(kLimits);
      log.now = log.now + static_cast<int64_t>(random() % 100'000);
      add_random_batch(log, producers, random);
      if (random() % 6 == 0)
        high_watermark = std::max(high_watermark, log.batches[random() % log.batches.size()].next_offset());
      if (random() % 3 == 0) log.state.transactions().note_committed(high_watermark);
      if (random() % 30 == 0) log.state.transactions().start_segment(segment = log.end);
      if (random() % 10 == 0) log.restart();
      if (random() % 20 == 0) log.state.expire(log.now + 1);
      const TransactionState& state = log.state.transactions();
      ASSERT_EQ(state.last_stable_offset(high_watermark), log.expected_stable(high_watermark));
      ASSERT_EQ(state.last_stable_offset(log.end), log.expected_stable(log.end));
      ASSERT_EQ(state.history().aborted, log.expected_aborted(segment));
      ASSERT_EQ(parse_snapshot_transactions(log.snapshot(), log.end).value().history(), state.history());
      for (const auto& [first, open] : state.open())
        ASSERT_EQ(log.state.epoch_of(open.producer.id), open.producer.epoch);
    }
  }
}

TEST(TransactionState, AReplicaThatRestartsAgreesWithOneThatDoesNot) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    std::mt19937_64 random(seed);
    std::vector<Producer> producers;
    producers.reserve(12);
    for (int64_t id = 0; id < 12; ++id) producers.push_back({id, 0});
    TransactionalLog log;
    log.state.limit({.writers = 2});
    WriterState other = log.state;
    for (int step = 0; step < 200; ++step) {
      log.now = log.now + static_cast<int64_t>(random() % 100'000);
      add_random_batch(log, producers, random);
      other.replay(log.batches.back());
      if (random() % 10 != 0) continue;
      other = parse_writer_snapshot(make_writer_snapshot(other, log.end).json, log.end).value();
      other.limit({.writers = 2});
      log.state.limit({.writers = 2});
      ASSERT_EQ(make_writer_snapshot(other, log.end).json, log.snapshot()) << seed;
    }
  }
}

TEST(TransactionState, AMarkerFencesEarlierEpochsAndStaysOutOfTheWindow) {
  TransactionalLog log;
  log.add({7, 0}, TransactionRole::kData, 0);
  log.add({7, 0}, TransactionRole::kCommit, 41);
  EXPECT_EQ(log.verdict({7, 0}, 1), ErrorCode::kNone);
  EXPECT_EQ(log.verdict({7, 0}, 42), ErrorCode::kOutOfOrderSequence);
  log.add({7, 1}, TransactionRole::kAbort, 42);
  log.add({8, 3}, TransactionRole::kAbort, 5);
  for (int i = 0; i < 2; ++i, log.restart()) {
    EXPECT_EQ(log.verdict({7, 0}, 1), ErrorCode::kInvalidProducerId);
    EXPECT_EQ(log.verdict({7, 1}, 1), ErrorCode::kOutOfOrderSequence);
    EXPECT_EQ(log.verdict({7, 1}, 0), ErrorCode::kNone);
    EXPECT_EQ(log.verdict({8, 2}, 0), ErrorCode::kInvalidProducerId);
    EXPECT_EQ(log.verdict({8, 3}, 9), ErrorCode::kUnknownWriterId);  // Its batches may have been evicted.
    EXPECT_EQ(log.state.windows().size(), 2u);
  }
}

TEST(TransactionState, NumbersWrapAndAMarkerWithoutOneKeepsTheLast) {
  constexpr int64_t kWrap = int64_t{1} << 31;
  TransactionalLog log;
  log.add({7, 0}, TransactionRole::kAbort, -1);
  EXPECT_FALSE(log.state.last_marker(7)->covers(model::TransactionNumber(0)));
  log.add({7, 0}, TransactionRole::kCommit, INT32_MAX);
  log.add({7, 0}, TransactionRole::kAbort, -1);
  log.restart();
  for (const int64_t number : {kWrap - 1000, kWrap - 1, kWrap, kWrap + 1000})
    EXPECT_EQ(log.state.last_marker(7)->covers(model::TransactionNumber(number)), number < kWrap) << number;
}

TEST(TransactionState, AProducerExpiresADayAfterItsMarkerButNeverWhileOpen) {
  const int64_t day = WriterState::kTransactionalExpiration.count();
  TransactionalLog log;
  log.add({1, 0}, TransactionRole::kNone);
  log.add({2, 0}, TransactionRole::kCommit, 1);
  log.add({3, 0}, TransactionRole::kCommit, 1);
  log.add({3, 0}, TransactionRole::kData);
  EXPECT_EQ(log.state.expire_transactional(log.now + day), 0u);
  EXPECT_EQ(log.state.expire_transactional(log.now + day + 1), 1u);
  EXPECT_EQ(log.state.expire(log.now + 100 * day), 1u);
  ASSERT_EQ(log.state.producers().size(), 1u);
  EXPECT_EQ(log.state.producers()[0].open_from, Offset(3));
  log.add({3, 0}, TransactionRole::kCommit, 2);
  EXPECT_EQ(log.state.expire(log.now + 1), 1u);
  EXPECT_EQ(log.state.last_marker(3), nullptr);
}

// Nothing tells the state what is committed, as during a replay.
TEST(TransactionState, StaysFlatOverAMillionTransactions) {
  for (const bool has_new_ids : {false, true}) {
    TransactionalLog log;
    log.keeps_batches = false;
    log.state.limit({.writers = 100});
    size_t largest = 0;
    for (int32_t i = 0; i < 1'000'000; ++i) {
      const Producer producer{has_new_ids ? i : i / 30'000, static_cast<int16_t>(i % 30'000)};
      log.add(producer, TransactionRole::kData);
      log.add({producer.id, static_cast<int16_t>(producer.epoch + 1)},
              i % 2 == 0 ? TransactionRole::kAbort : TransactionRole::kCommit, i);
      if (!log.state.transactions().is_segment_full()) continue;
      largest = std::max(largest, log.snapshot().size());
      log.state.transactions().start_segment(log.end);
    }
    EXPECT_LE(log.state.windows().size(), has_new_ids ? 100 * WriterState::kBurstFactor : 34);
    EXPECT_GT(largest, 0u);
    EXPECT_LT(largest, 400'000u);
    EXPECT_EQ(log.state.transactions().last_stable_offset(log.end), log.end);
    EXPECT_LE(log.state.transactions().last_stable_offset(Offset(1001)), Offset(1000));
  }
}

TEST(TransactionState, ASnapshotOfAnEarlierReleaseKeepsOnlyTheNewestEpoch) {
  const auto entry = [](Producer producer, int offset) {
    return fmt::format(R"({{"writer_id":{},"last_batch_sequence":4,"last_batch_base_offset":{},)"
                       R"("offset_delta":0,"last_batch_timestamp":1}})",
                       producer.writer(), offset);
  };
  TransactionalLog log;
  log.end = Offset(10);
  const std::string old =
      fmt::format(R"({{"version":1,"writer_id_entries":[{},{}]}})", entry({7, 0}, 4), entry({7, 1}, 9));
  log.state = parse_writer_snapshot(old, log.end).value();
  EXPECT_EQ(log.state.windows().size(), 1u);
  EXPECT_EQ(log.verdict({7, 0}, 5), ErrorCode::kInvalidProducerId);
  EXPECT_EQ(log.verdict({7, 1}, 5), ErrorCode::kNone);
  EXPECT_TRUE(parse_snapshot_transactions(old, log.end).value().is_known());
  EXPECT_EQ(log.snapshot().find("transactions"), std::string::npos);
}

TEST(TransactionState, ACorruptSnapshotNeverHidesAnAbort) {
  TransactionalLog log;
  log.add({7, 0}, TransactionRole::kData);
  log.add({7, 0}, TransactionRole::kAbort, 1);
  log.add({8, 0}, TransactionRole::kData);
  const std::string json = log.snapshot();
  for (size_t at = 0; at < json.size(); ++at) {
    std::string flipped = json;
    flipped[at] = static_cast<char>(flipped[at] ^ 1);
    for (const std::string& text : {flipped, json.substr(0, at)}) {
      const auto parsed = parse_snapshot_transactions(text, log.end);
      if (parsed.ok()) EXPECT_EQ(parsed->history(), log.state.transactions().history()) << text;
    }
  }
  EXPECT_EQ(parse_snapshot_transactions(json, Offset(2)).code(), ErrorCode::kCorruptMessage);
}

}  // namespace
}  // namespace strom::log
