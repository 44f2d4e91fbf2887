#include "server/core/placement.h"

#include <random>
#include <set>

#include <gtest/gtest.h>

namespace strom::server {
namespace {

TEST(PlacementTest, EachRunOfBucketsCoversAllShards) {
  std::mt19937 random(1);
  for (int round = 0; round < 200; ++round) {
    const size_t shards = 1 + random() % 64;
    const model::TableId table(static_cast<int64_t>(random()));
    const size_t first = shards * (random() % 10);
    std::set<size_t> used;
    for (size_t i = first; i < first + shards; ++i)
      used.insert(shard_of({table, std::nullopt, model::BucketId(static_cast<int32_t>(i))}, shards));
    EXPECT_EQ(used.size(), shards);
    EXPECT_EQ(*used.rbegin(), shards - 1);
  }
}

}  // namespace
}  // namespace strom::server
