// The gate against a model of a source, a driver and a coordinator whose messages are late.
#include "ingest/topic_mirror/promotion.h"

#include <array>
#include <random>

#include <gtest/gtest.h>

namespace strom::ingest::topic_mirror {
namespace {

using namespace std::chrono_literals;

constexpr const char* kGatedTable = "kafka.t";

PromotionGate new_test_gate() { return PromotionGate({.table = kGatedTable, .quiet = 1000ms}); }

model::MirrorProgress described(const PromotionGate& gate) {
  model::MirrorProgress progress;
  gate.describe(progress);
  return progress;
}

model::MirrorOrders orders_with_request(int64_t number) { return {number, {{kGatedTable, number}}}; }

void read_one_end(PromotionGate& gate, Millis now, ShardEnd shard) {
  gate.take_ends({now, {std::move(shard)}}, now);
}

TEST(PromotionGate, ARefusalNamesThePartitionAndItsOffsets) {
  const auto refusal = [](ShardEnd second) {
    PromotionGate gate = new_test_gate();
    gate.follow(orders_with_request(1), 0ms);
    read_one_end(gate, 0ms, {"3", 7, std::nullopt, 7});
    read_one_end(gate, 2000ms, std::move(second));
    EXPECT_TRUE(gate.may_write());
    const model::MirrorProgress progress = described(gate);
    return (progress.refused ? "refused: " : "waiting: ") + progress.not_ready;
  };
  EXPECT_TRUE(refusal({"3", 9, std::nullopt, 9})
                  .starts_with("refused: the source is still being written: the end of partition 3 moved "
                               "from offset 7 to 9"));
  EXPECT_TRUE(refusal({"3", 7, 5, 5})
                  .starts_with("refused: partition 3 has an open transaction in the source, from offset 5"));
  EXPECT_TRUE(refusal({"3", 4, std::nullopt, 7}).starts_with("refused: partition 3 ends at offset 4"));
  EXPECT_TRUE(
      refusal({"3", 7, std::nullopt, 6}).starts_with("waiting: partition 3 is mirrored up to offset 6 of 7"));
}

TEST(PromotionGate, WritesBeforeTheRequestNeitherRefuseNorShortenIt) {
  PromotionGate gate = new_test_gate();
  read_one_end(gate, 0ms, {"0", 1, std::nullopt, 1});
  read_one_end(gate, 5000ms, {"0", 1, std::nullopt, 1});
  EXPECT_TRUE(described(gate).ready);
  gate.follow(orders_with_request(1), 5100ms);
  read_one_end(gate, 5200ms, {"0", 2, std::nullopt, 2});
  EXPECT_FALSE(described(gate).refused);
  read_one_end(gate, 6199ms, {"0", 2, std::nullopt, 2});
  EXPECT_FALSE(gate.wants_settling());
  read_one_end(gate, 6200ms, {"0", 2, std::nullopt, 2});
  EXPECT_TRUE(gate.wants_settling());
}

TEST(PromotionGate, LateRecordsStartAtTheFinalOrAcceptedOffsets) {
  PromotionGate gate = new_test_gate();
  model::MirrorOrders orders{.version = 1};
  orders.promoted[kGatedTable] = {.final_offsets = {{"0", 5}, {"2", 5}, {"10", 5}}, .accepted = {{"2", 8}}};
  gate.follow(orders, 0ms);
  gate.take_ends({0ms, {{"10", 6}, {"0", 5}, {"2", 9}, {"11", 2}}}, 0ms);
  EXPECT_FALSE(gate.may_write());
  EXPECT_EQ(model::ranges_text(described(gate).late, true),
            "partition 2 offset 8, partition 10 offset 5, partition 11 offsets 0-1");
}

// The coordinator sees an old report, and the worker old orders. `strict` rounds have no faults.
class PromotionModel {
 public:
  explicit PromotionModel(unsigned seed) : random_(seed) {}

  bool promoted() const { return orders_.promoted.contains(kGatedTable); }

  void disturb() {
    const size_t shard = random_() % source_.size();
    switch (random_() % 40) {
      case 0:
        ++source_[shard];
        written_ = now_;
        break;
      case 1:
        open_ = !open_;
        ++source_[0];  // a record of the transaction, or its marker
        written_ = now_;
        break;
      case 2:
        gate_.take_failure("unreachable");
        break;
      case 3:  // The report of a killed worker no longer counts.
        gate_ = new_test_gate();
        gate_.follow(orders_, now_);
        report_ = {};
        break;
      case 4:
        orders_ = {orders_.version + 1};
        break;
      default:
        break;
    }
  }
  void close_transaction() {
    if (std::exchange(open_, false)) ++source_[0];
  }

  void step(bool strict) {
    now_ += Millis(random_() % 600);
    const auto happens = [&] { return strict || random_() % 2 == 0; };
    if (orders_.requests.empty()) orders_ = orders_with_request(orders_.version + 1);
    if (happens()) gate_.follow(orders_, now_);
    if (gate_.may_write() && happens()) target_ = source_;
    if (gate_.wants_ends(now_) && happens()) read();
    if (gate_.wants_settling() && happens()) {
      checkpointed_ = target_;
      gate_.settled(now_);
    }
    if (happens()) report_ = described(gate_);
    if (happens()) coordinate();
  }

 private:
  using Ends = std::array<int64_t, 2>;

  void read() {
    SourceEnds ends{now_};
    for (size_t i = 0; i < source_.size(); ++i) {
      const auto open = i == 0 && open_ ? std::optional<int64_t>(0) : std::nullopt;
      ends.shards.push_back({model::shard_name(static_cast<int32_t>(i)), source_[i], open, target_[i]});
    }
    const bool was_prepared = described(gate_).final_offsets.has_value();
    gate_.take_ends(std::move(ends), now_);
    if (was_prepared || !described(gate_).final_offsets) return;
    EXPECT_EQ(target_, source_);
    EXPECT_FALSE(open_);
    EXPECT_GE(now_ - written_, 1000ms);
  }

  void coordinate() {
    if (report_.request != orders_.requests.at(kGatedTable)) return;
    if (!report_.final_offsets) {
      if (report_.held) orders_ = {orders_.version + 1};
      return;
    }
    const Ends final_offsets{report_.final_offsets->at("0"), report_.final_offsets->at("1")};
    EXPECT_EQ(final_offsets, target_);
    EXPECT_EQ(final_offsets, checkpointed_);
    EXPECT_FALSE(gate_.may_write());
    orders_ = {orders_.version + 1, {}, {{kGatedTable, {.final_offsets = *report_.final_offsets}}}};
    gate_.follow(orders_, now_);
    read();
    int64_t late = 0;
    for (const model::ShardRange& range : described(gate_).late) late += range.to - range.from;
    EXPECT_EQ(late, source_[0] + source_[1] - target_[0] - target_[1]);
    EXPECT_FALSE(gate_.may_write());
  }

  std::mt19937 random_;
  Millis now_{1000};
  Millis written_{0};
  Ends source_{}, target_{}, checkpointed_{-1, -1};
  bool open_ = false;
  PromotionGate gate_ = new_test_gate();
  model::MirrorProgress report_;
  model::MirrorOrders orders_{.version = 1};
};

TEST(PromotionGate, NoOrderOfFaultsLosesARecordOrBlocksThePromotion) {
  int promoted_under_faults = 0;
  for (unsigned seed = 0; seed < 1000 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    PromotionModel world(seed);
    for (int step = 0; step < 60 && !world.promoted(); ++step) {
      world.disturb();
      world.step(false);
    }
    promoted_under_faults += world.promoted() ? 1 : 0;
    world.close_transaction();
    for (int step = 0; step < 60 && !world.promoted(); ++step) world.step(true);
    EXPECT_TRUE(world.promoted());
  }
  EXPECT_GT(promoted_under_faults, 100);
}

}  // namespace
}  // namespace strom::ingest::topic_mirror
