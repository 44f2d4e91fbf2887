// A consumer against a model of elections: it is told of a truncation exactly when it has read lost records.
#include "model/leader_epochs.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::model {
namespace {

TEST(LeaderEpochs, OffsetsBeforeTheCurrentEpochBelongToThePreviousOne) {
  EXPECT_EQ(EpochStart().epoch_of(Offset(5)), LeaderEpoch(-1));
  EXPECT_EQ((EpochStart{LeaderEpoch(0), Offset(9)}.epoch_of(Offset(5))), LeaderEpoch(0));
  LeaderEpochs epochs;
  epochs.begin({LeaderEpoch(7), Offset(120)}, LeaderEpoch(-1));
  epochs.begin({LeaderEpoch(7), Offset(130)}, LeaderEpoch(-1));
  EXPECT_EQ(epochs.current().epoch_of(Offset(119)), LeaderEpoch(6));
  EXPECT_EQ(epochs.current().epoch_of(Offset(120)), LeaderEpoch(7));
  EXPECT_EQ(epochs.end_of(LeaderEpoch(2)), Offset(120));
}

TEST(LeaderEpochs, ATruncationIsReportedExactlyForLostRecords) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    std::mt19937_64 random(seed);
    const auto below = [&random](int64_t bound) {
      return static_cast<int64_t>(random() % static_cast<uint64_t>(bound));
    };
    LeaderEpochs epochs;
    LeaderEpoch epoch(0);
    LeaderEpoch loss(-1);
    Offset end(1 + below(20));
    epochs.begin({epoch, Offset(0)}, loss);
    const auto elect = [&](bool loses) {
      epoch = epoch + static_cast<int32_t>(1 + below(3));
      if (loses) end = Offset(below(end.value + 1));
      if (loses) loss = epoch;
      epochs.begin({epoch, end}, loss);
      end = end + 1 + below(20);
    };
    for (int64_t i = below(3); i > 0; --i) elect(below(2) == 0);
    const Offset read(below(end.value));
    const LeaderEpoch read_in = epochs.current().epoch_of(read);
    for (int64_t i = below(3); i > 0; --i) elect(false);
    const bool loses = below(2) == 0;
    elect(loses);
    const bool is_lost = loses && epochs.current().offset <= read;
    for (int64_t i = below(3); i > 0; --i) elect(false);
    EXPECT_EQ(epochs.end_of(read_in) < read.next(), is_lost) << seed;
  }
}

}  // namespace
}  // namespace strom::model
