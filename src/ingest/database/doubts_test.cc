// Merged doubts cover each of their parts, and only a known cause lifts the deletion limit.
#include "ingest/database/doubts.h"

#include <random>
#include <set>

#include <gtest/gtest.h>

namespace strom::ingest::database {
namespace {

TEST(Doubts, CoverEveryDoubtThatWasAdded) {
  using enum Doubt::Kind;
  const std::array others = {kDefinition, kUnlogged, kTruncated, kCascade};
  std::mt19937 random(1);
  for (int round = 0; round < 200; ++round) {
    Doubts doubts;
    std::set<Doubt::Kind> kinds;
    std::set<uint32_t> partitions;
    for (int step = 0; step < 60; ++step) {
      const Doubt doubt{random() % 20 == 0 ? others[random() % others.size()] : kNewPartition, "",
                        static_cast<uint32_t>(1 + random() % 99)};
      doubts.add(Doubts::of(doubt));
      kinds.insert(doubt.kind);
      partitions.insert(doubt.partition);
      const bool partial = kinds == std::set{kNewPartition} && partitions.size() <= kMaxDoubtedPartitions;
      ASSERT_FALSE(doubts.empty());
      ASSERT_TRUE(partial ? std::ranges::is_permutation(doubts.partitions, partitions)
                          : doubts.partitions.empty());
      ASSERT_EQ(doubts.lift_deletion_limit({.on_truncate = model::OnTruncate::kDelete}),
                kinds.contains(kTruncated) || kinds.contains(kCascade));
      ASSERT_FALSE(doubts.allow_writes({}));
    }
  }
}

TEST(Doubts, TheDeletionLimitIsEveryRowOrMoreThanATenthAndOverAHundred) {
  for (const KeyCount count : {KeyCount{0, 0}, {2, 1}, {101, 100}, {1010, 101}})
    EXPECT_FALSE(count.exceeds_deletion_limit()) << count.keys;
  for (const KeyCount count : {KeyCount{1, 1}, {102, 101}, {1009, 101}})
    EXPECT_TRUE(count.exceeds_deletion_limit()) << count.keys;
}

}  // namespace
}  // namespace strom::ingest::database
