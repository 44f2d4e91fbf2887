// GTID sets, their index and the prepared transactions agree with plain models, also after being stored.
#include "ingest/mysql/stored_history.h"

#include <bitset>
#include <random>

#include <gtest/gtest.h>

namespace strom::ingest::mysql {
namespace {

Gtid test_gtid(uint64_t number, const std::string& tag = "") {
  return {"8eb5f8e5-03ee-11f2-8104-02fc00000001" + tag, number};
}

GtidSet gtids_up_to(uint64_t last) {
  return GtidSet::parse(fmt::format("{}:1-{}", test_gtid(0).origin, last)).value();
}

StoredHistory reopened(StoredHistory stored) {
  stored.server = "1";
  return StoredHistory::parse(stored.to_string()).value();
}

TEST(GtidSet, AgreesWithABitSet) {
  std::mt19937 random(4);
  const auto gtid_of = [](size_t bit) { return test_gtid(1 + bit / 2, bit % 2 == 0 ? "" : ":tag"); };
  for (int round = 0; round < 500; ++round) {
    std::bitset<24> bits[2];
    GtidSet sets[2];
    for (size_t left = random() % 60; left > 0; --left) {
      const size_t side = random() % 5 / 4, bit = random() % 24;
      bits[side].set(bit);
      sets[side].add(gtid_of(bit));
    }
    EXPECT_EQ(GtidSet::parse(sets[0].to_string()).value(), sets[0]);
    EXPECT_EQ(sets[0].contains(sets[1]), (bits[1] & ~bits[0]).none());
    const GtidSet common = sets[0].intersection(sets[1]);
    sets[0].add(sets[1]);
    for (size_t bit = 0; bit < 24; ++bit) {
      EXPECT_EQ(common.contains(gtid_of(bit)), bits[0][bit] && bits[1][bit]);
      EXPECT_EQ(sets[0].contains(gtid_of(bit)), bits[0][bit] || bits[1][bit]);
    }
  }
}

TEST(GtidSet, TellsMariaDbsServersAndDomainsApart) {
  const GtidSet set = GtidSet::parse("1-1-5,1-2-9, 11-1-20").value();
  EXPECT_TRUE(set.contains(Gtid{"1-1", 4}));
  EXPECT_FALSE(set.contains(Gtid{"1-1", 6}));
  EXPECT_EQ(set.without_former_origins().to_string(), "1-2-9,11-1-20");
  for (const char* invalid : {"1-2", "1-2-x", "a:1"}) EXPECT_FALSE(GtidSet::parse(invalid).ok());
}

// Transaction N ends at position 10 N. One table stays at the start, and one is somewhere in the last batch.
TEST(GtidIndex, IsExactAtEveryKeptPosition) {
  std::mt19937 random(5);
  StoredHistory stored;
  stored.index.add(10, gtids_up_to(1));
  for (uint64_t last = 1; last < 2000;) {
    std::vector<LoggedTransaction> batch(1 + random() % 5);
    for (LoggedTransaction& transaction : batch) transaction = {.gtid = test_gtid(++last), .end = 10 * last};
    stored.index.add(batch);
    if (random() % 9 == 0) stored.index.add(10 * (last + 20), gtids_up_to(last + 18));
    if (random() % 2 == 0) continue;
    const uint64_t reached = last - random() % (batch.size() + 1);
    stored.index.keep(std::vector<LogPosition>{10, 10 * reached + 1});
    EXPECT_EQ(reopened(stored).index.before(10), gtids_up_to(1));
    ASSERT_EQ(reopened(stored).index.before(10 * reached + 1), gtids_up_to(reached));
  }
}

TEST(StoredHistory, OmitsWhatExceedsItsLimitsAndThenDoubtsMore) {
  StoredHistory stored;
  std::vector<LogPosition> positions;
  const PendingDoubts::Tables tables{{{"d \"", "t\\"}, true}}, all{{SourceName(), false}};
  for (uint64_t number = 1000; number < 4000; ++number) {
    stored.index.add(positions.emplace_back(number), gtids_up_to(number));
    stored.pending.prepare(std::to_string(number), number, tables);
  }
  stored.index.keep(positions);
  EXPECT_LT(stored.to_string().size(), kMaxGtidIndexBytes + kMaxPreparedBytes + 100);
  stored = reopened(stored);
  for (const uint64_t exact : {1000, 3999}) EXPECT_EQ(stored.index.before(exact), gtids_up_to(exact));
  EXPECT_TRUE(gtids_up_to(3000).contains(stored.index.before(3000)));
  EXPECT_EQ(stored.pending.finish("3999", 5000), all);
  EXPECT_EQ(stored.pending.finish("1000", 5000), tables);
  stored.pending.keep(std::vector<LogPosition>{5000});
  EXPECT_EQ(reopened(stored).pending.finish("1000", 5000), tables);
  stored.pending.keep(std::vector<LogPosition>{1000, 5001});
  EXPECT_EQ(stored.pending.finish("1000", 5000), all);
}

TEST(StoredHistory, ExtendsTheFormatWithoutGtids) {
  const std::string earlier = R"(binlog-1 1 4294967300 1700000000 "binlog")";
  EXPECT_TRUE(StoredHistory::parse(earlier).value().to_string().starts_with(earlier + ' '));
  EXPECT_EQ(StoredHistory::parse(earlier + " \"x\"").code(), kHistoryLost);
}

}  // namespace
}  // namespace strom::ingest::mysql
