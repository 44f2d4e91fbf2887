// Read-ahead: a sequential reader seldom waits for the store, and the cache keeps its bound.
#include "remote/read_ahead.h"

#include <random>

#include <gtest/gtest.h>

#include "remote/tiering_testing.h"

namespace strom::remote {
namespace {

using namespace std::chrono_literals;

// It has 66 remote segments of one batch each.
struct PrefetchedLog : Tiering {
  PrefetchedLog() : Tiering(1) {
    for (int64_t id = 0; id < 66; ++id) {
      log::testing::fill_ids(site, *local, id, id + 1);
      site.run(local->roll()).value();
    }
    round().value();
    cache() = BlockCache(1 << 20);
  }
  std::string file(int64_t offset) { return records_of(*committed()->manifest.find(model::Offset(offset))); }
  bool is_cached(int64_t offset) { return cache().contains(block_key(file(offset), 0)); }
  bool reads(int64_t offset) {
    const auto result =
        site.run(tiers->read({.from = model::Offset(offset), .upper_bound = log::testing::kNoBound}));
    return result.ok() && log::testing::bases_of(result->records) == std::vector{offset};
  }
};

TEST(ReadAhead, SequentialReaderWaitsOncePerWindow) {
  PrefetchedLog log;
  std::vector<int64_t> misses;
  for (int64_t offset = 0; offset < 66; ++offset) {
    if (!log.is_cached(offset)) misses.push_back(offset);
    ASSERT_TRUE(log.reads(offset));
  }
  EXPECT_EQ(misses, (std::vector<int64_t>{0, 1, 33, 65}));
}

TEST(ReadAhead, SeekPrefetchesNothingAndAMissingFileFailsOnlyItsOwnRead) {
  PrefetchedLog log;
  log.remove(log.file(13));
  EXPECT_TRUE(log.reads(10));
  EXPECT_FALSE(log.is_cached(11));
  EXPECT_TRUE(log.reads(11) && log.reads(12) && log.is_cached(14));
  EXPECT_FALSE(log.reads(13));
}

TEST(BlockCache, KeepsPrefetchedBlocksUntilTheyAreUsedOrAbandoned) {
  BlockCache cache(4000);
  const async::Instant now{0};
  ASSERT_TRUE(cache.reserve("ahead", 1000, now));
  EXPECT_FALSE(cache.find("ahead"));
  for (const char* key : {"ahead", "a", "b", "c", "d"}) cache.add(key, Slice::own(Buffer(1000)));
  EXPECT_FALSE(cache.reserve("second", 1000, now));
  EXPECT_TRUE(cache.find("ahead"));
  EXPECT_TRUE(cache.reserve("second", 1000, now));
  EXPECT_TRUE(cache.reserve("third", 1000, now + 1min));
  EXPECT_FALSE(cache.contains("second"));
}

TEST(BlockCache, KeepsItsBoundInAnyOrderOfCalls) {
  std::mt19937_64 random(1);
  BlockCache cache(10'000);
  for (int step = 0; step < 5000; ++step) {
    const size_t size = 300 * (random() % 30);
    const std::string key = std::to_string(size);
    if (random() % 2 == 0) cache.reserve(key, size, async::Instant{0} + std::chrono::seconds(step));
    if (random() % 2 == 0) cache.add(key, Slice::own(Buffer(size)));
    if (random() % 8 == 0) cache.erase(key);
    const std::optional<Slice> found = random() % 2 == 0 ? cache.find(key) : std::nullopt;
    ASSERT_TRUE(!found || found->size() == size);
    ASSERT_LE(cache.bytes(), 10'000u);
  }
  for (int i = 0; i < 30; ++i) cache.erase(std::to_string(300 * i));
  EXPECT_EQ(cache.bytes(), 0u);
}

}  // namespace
}  // namespace strom::remote
