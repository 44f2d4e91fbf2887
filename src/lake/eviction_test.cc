// A worker's table cache stays within its budget, and keeps its hits when more tables rotate than fit.
#include "lake/eviction.h"

#include <map>
#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace strom::lake {
namespace {

using model::TableId;
using std::chrono::hours;
using std::chrono::seconds;

// Runs one round per second through `count` tables of one byte. Returns the hits of the last rotation.
int hits_of_rotation(int count, size_t budget, Millis freshness) {
  std::map<TableId, int> last_used;
  int hits = 0;
  for (int now = 0; now < 5 * count; ++now) {
    const TableId table(now % count);
    if (now >= 4 * count && last_used.contains(table)) ++hits;
    last_used[table] = now;
    std::vector<CachedTable> cached;
    cached.reserve(last_used.size());
    for (const auto& [id, used] : last_used) cached.push_back({id, 1, seconds(now - used), freshness});
    for (const TableId id : tables_to_evict(cached, budget)) last_used.erase(id);
  }
  return hits;
}

TEST(Eviction, RotationHitsAsManyTablesAsFit) {
  EXPECT_EQ(hits_of_rotation(100, 100, seconds(100)), 100);
  EXPECT_EQ(hits_of_rotation(100, 64, seconds(100)), 64);
  EXPECT_EQ(hits_of_rotation(100, 64, seconds(5)), 64);  // the worker is late for every round
}

TEST(Eviction, OversizedAndAbandonedTablesGoFirst) {
  const CachedTable active{TableId(1), 6, seconds(0), seconds(180)};
  const CachedTable dropped{TableId(2), 6, hours(1), seconds(180)};
  const CachedTable oversized{TableId(3), 13, seconds(170), seconds(180)};
  EXPECT_THAT(tables_to_evict({active, dropped}, 10), testing::ElementsAre(dropped.id));
  EXPECT_THAT(tables_to_evict({active, dropped, oversized}, 12), testing::ElementsAre(oversized.id));
  EXPECT_THAT(tables_to_evict({oversized}, 12), testing::IsEmpty());
}

TEST(Eviction, StopsAsSoonAsTheRestFits) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    std::mt19937_64 random(seed);
    std::vector<CachedTable> tables;
    size_t bytes = 0;
    for (int64_t id = 0, count = static_cast<int64_t>(random() % 20); id < count; ++id) {
      tables.push_back({TableId(id), random() % 100, seconds(random() % 5000), seconds(random() % 300)});
      bytes += tables.back().bytes;
    }
    const size_t budget = random() % 1000;
    for (const TableId id : tables_to_evict(tables, budget)) {
      ASSERT_GT(bytes, budget);
      bytes -= std::exchange(tables.at(static_cast<size_t>(id.value)).bytes, 0);
    }
    if (tables.size() > 1) EXPECT_LE(bytes, budget);
  }
}

}  // namespace
}  // namespace strom::lake
