// The tiering schedule: its timing in examples, and its invariants under random sequences of calls.
#include "coordinator/lake/schedule.h"

#include <random>
#include <set>

#include <gtest/gtest.h>

namespace strom::coordinator {
namespace {

using model::TableId;
using model::TieringState;
using namespace std::chrono_literals;

class ScheduleTest : public ::testing::Test {
 protected:
  TieringTime now() const { return {instant_, model::Timestamp(instant_.ns / 1'000'000)}; }
  void pass(async::Duration time) {
    instant_ = instant_ + time;
    schedule_.advance(now());
  }
  // How long it takes until the worker gets a table, in steps of 100 ms.
  std::pair<async::Duration, TieringRound> await_round(const TieringWorker& worker) {
    const async::Instant began = instant_;
    for (pass(0s); instant_ - began < 1h; pass(100ms)) {
      if (const auto round = schedule_.assign(worker, now())) return {instant_ - began, *round};
    }
    return {1h, {}};
  }

  const TieringWorker strom_{"strom", true};
  const TieringWorker flink_{"flink", false};
  async::Instant instant_;
  TieringSchedule schedule_{{}};
};

TEST_F(ScheduleTest, TheFlinkJobGetsNoTableThatOnlyStromCanWrite) {
  schedule_.set_tables({{TableId(1), {.freshness = 1s, .strom_only = true}}}, now());
  pass(2s);
  EXPECT_FALSE(schedule_.assign(flink_, now()).has_value());
  EXPECT_TRUE(schedule_.assign(strom_, now()).has_value());
}

TEST_F(ScheduleTest, RoundsEndWithinTheFreshnessOfTheLastStart) {
  schedule_.set_tables({{TableId(1), {.freshness = 10s, .age = 4s}}}, now());
  const auto [first_wait, first] = await_round(strom_);
  EXPECT_EQ(first_wait, 6s);
  pass(2s);
  ASSERT_TRUE(schedule_.finish(first, false, {}, now()).ok());
  const auto [second_wait, second] = await_round(strom_);
  EXPECT_EQ(second_wait, 6s);  // 2 s + 6 s + 2 s
  ASSERT_TRUE(schedule_.finish(second, false, {}, now()).ok());
  schedule_.set_tables({{TableId(1), {.freshness = 1s}}}, now());
  EXPECT_EQ(await_round(strom_).first, 1s);
}

TEST_F(ScheduleTest, BackoffDoublesUpToAMinuteAndASyncSkipsIt) {
  schedule_.set_tables({{TableId(1), {.freshness = 1s, .age = 1s}}}, now());
  for (const auto expected : {0s, 1s, 2s, 4s, 8s, 16s, 32s, 60s, 60s}) {
    const auto [wait, round] = await_round(strom_);
    EXPECT_EQ(wait, expected);
    ASSERT_TRUE(schedule_.fail(round, "broken", now()).ok());
  }
  schedule_.request_sync(TableId(1), now());
  EXPECT_EQ(await_round(strom_).first, 0s);
}

TEST_F(ScheduleTest, OnlyASyncBreaksTheSequenceOfEpochs) {
  schedule_.set_tables({{TableId(1), {.freshness = 1s}}}, now());
  int64_t previous = 0;
  for (const bool syncs : {false, false, true, false, true, true}) {
    if (syncs) schedule_.request_sync(TableId(1), now());
    const TieringRound round = await_round(strom_).second;
    EXPECT_EQ(round.epoch == previous + 1, !syncs);
    previous = round.epoch;
    ASSERT_TRUE(schedule_.finish(round, false, std::nullopt, now()).ok());
  }
}

TEST_F(ScheduleTest, StromWorkersTimeOutSoonerThanTheFlinkJob) {
  schedule_.set_tables({{TableId(1), {.freshness = 1s}}}, now());
  const TieringRound first = await_round(flink_).second;
  const auto [wait, second] = await_round(strom_);
  EXPECT_EQ(wait, 2min);
  EXPECT_EQ(schedule_.finish(first, false, {}, now()).code(), ErrorCode::kFencedTieringEpoch);
  pass(10s);
  ASSERT_TRUE(schedule_.renew(second, now()).ok());
  EXPECT_EQ(await_round(flink_).first, 15s + 2s);  // the second failure in a row has a backoff
}

// Workers keep every claim that they ever got, and use any of them at any time.
class RandomScheduleTest : public ScheduleTest {
 protected:
  void step() {
    const TableId table(static_cast<int64_t>(random_() % 4));
    const TieringWorker& worker = random_() % 2 == 0 ? strom_ : flink_;
    const uint64_t choice = random_() % 10;
    pass(std::chrono::milliseconds(random_() % 4 == 0 ? random_() % 20'000 : 0));
    if (choice == 0) {
      specs_[table] = {.freshness = std::chrono::seconds(1 + random_() % 30), .flink_only = table.value == 3};
      if (random_() % 3 == 0) specs_.erase(table);
      schedule_.set_tables(specs_, now());
    } else if (choice == 1) {
      schedule_.request_sync(table, now());
    } else if (choice == 2) {
      schedule_.release(worker.name, "gone", now());
    } else if (choice < 6) {
      assign(worker);
    } else if (!claims_.empty()) {
      use(claims_[claims_.size() - 1 - random_() % std::min<size_t>(claims_.size(), 6)]);
    }
  }

  void assign(const TieringWorker& worker) {
    const auto before = schedule_.tables();
    const auto round = schedule_.assign(worker, now());
    if (!round) return;
    EXPECT_EQ(before.at(round->table).state, TieringState::kPending);
    EXPECT_EQ(worker.is_strom, !specs_.at(round->table).flink_only);
    EXPECT_GT(round->epoch, newest_[round->table]) << "an epoch was used twice";
    newest_[round->table] = round->epoch;
    claims_.push_back(*round);
  }

  void use(TieringRound claim) {
    const auto before = schedule_.tables();
    const bool is_current = before.contains(claim.table) && claim.epoch == newest_[claim.table] &&
                            before.at(claim.table).state == TieringState::kTiering;
    EXPECT_EQ(schedule_.renew(claim, now()).ok(), is_current);
    const Status reported = random_() % 2 == 0 ? schedule_.finish(claim, random_() % 4 == 0, {}, now())
                                               : schedule_.fail(claim, "broken", now());
    EXPECT_TRUE(reported.ok() || !is_current);
    EXPECT_TRUE(!reported.ok() || claim.epoch == newest_[claim.table]);
    if (is_current) return;
    for (const auto& [id, table] : schedule_.tables()) {
      EXPECT_EQ(std::tie(table.state, table.due, table.failures),
                std::tie(before.at(id).state, before.at(id).due, before.at(id).failures));
    }
  }

  // One table always fails and another always has more rows: every table still gets its turn.
  void expect_no_starvation() {
    std::set<TableId> served;
    for (int second = 0; second < 300; ++second) {
      pass(1s);
      for (const TieringWorker& worker : {strom_, flink_}) {
        const auto round = schedule_.assign(worker, now());
        if (!round) continue;
        if (second >= 200) served.insert(round->table);
        EXPECT_TRUE((round->table.value == 0 ? schedule_.fail(*round, "broken", now())
                                             : schedule_.finish(*round, round->table.value == 1, {}, now()))
                        .ok());
      }
    }
    EXPECT_EQ(served.size(), specs_.size());
  }

  std::mt19937_64 random_;
  std::map<TableId, TieringSchedule::Spec> specs_;
  std::map<TableId, int64_t> newest_;
  std::vector<TieringRound> claims_;
};

TEST_F(RandomScheduleTest, OnlyTheNewestClaimCountsAndNoTableStarves) {
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    random_.seed(seed);
    schedule_ = TieringSchedule({.builtin = true});
    specs_.clear();
    newest_.clear();
    claims_.clear();
    for (int i = 0; i < 400; ++i) step();
    expect_no_starvation();
  }
}

}  // namespace
}  // namespace strom::coordinator
