// The check of a log against its record, and how records change from one startup to the next (INV-13).
#include "replica/inventory.h"

#include <random>

#include <gtest/gtest.h>

#include "log/log.h"

namespace strom::replica {
namespace {

const model::TableBucket kRecordedBucket{model::TableId(7), model::PartitionId(3), model::BucketId(70)};

std::vector<log::SegmentInfo> random_segments(std::mt19937_64& random) {
  std::vector<log::SegmentInfo> segments(2 + (random() % 6));
  model::Offset next(static_cast<int64_t>(random() % 100));
  for (log::SegmentInfo& segment : segments) {
    const model::Offset base = std::exchange(next, next + 1 + static_cast<int64_t>(random() % 50));
    segment = {base, next, 1 + (random() % 4000), model::Timestamp(1000), &segment == &segments.back()};
  }
  return segments;
}

// Growth and expiry pass; the loss of any one segment does not.
TEST(LogRecord, DetectsEachMissingSegment) {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const auto segments = random_segments(random);
    const model::Offset end = segments.back().end_offset;
    LogRecord record = describe_log(segments, end, end);
    record.served_in = model::LeaderEpoch(static_cast<int32_t>(random() % 9) - 1);
    const InventoryPage page{{{kRecordedBucket, record}}};
    EXPECT_EQ(InventoryPage::parse_json(page.to_json()).value(), page);

    auto grown = segments;
    grown.push_back({end, end + 5, 100, model::Timestamp(2000), true});
    EXPECT_FALSE(find_shortfall(record, grown, model::kNoTimestamp));
    for (size_t lost = 0; lost < segments.size(); ++lost) {
      auto left = segments;
      left.erase(left.begin() + static_cast<ptrdiff_t>(lost));
      EXPECT_TRUE(find_shortfall(record, left, model::Timestamp(1000))) << lost;
    }
    const auto expired = std::span(segments).subspan(1);
    EXPECT_FALSE(find_shortfall(record, expired, model::Timestamp(1001)));
    record.sealed = true;
    EXPECT_TRUE(find_shortfall(record, expired, model::Timestamp(1001)));
  }
}

// An upgrade must not make every leader read the lake's offsets.
TEST(LogRecord, ARecordWithoutALeaderEpochHasServed) {
  const auto page = InventoryPage::parse_json(R"({"logs":[[7,3,70,9,9,0,-1,0,0,5,0,0]]})").value();
  EXPECT_EQ(page.records.at(kRecordedBucket).served_in, LogRecord::kUnrecordedEpoch);
  EXPECT_EQ(InventoryPage::parse_json(page.to_json()).value(), page);
}

TEST(LogRecord, RejectsMalformedPages) {
  for (const char* json :
       {"{}", R"({"logs":1})", R"({"logs":[[1,2]]})", R"({"logs":[[1,1,-1,0,0,0,0,0,0,0,0,0]]})"})
    EXPECT_FALSE(InventoryPage::parse_json(json).ok()) << json;
}

// The stored record after a startup that finds the log in a directory with `found`, and writes `stamp`.
LogRecord after_startup(const LogRecord& stored, int64_t found, int64_t stamp, bool lost_unsynced = false) {
  Inventory inventory;
  inventory.load({{{kRecordedBucket, stored}}});
  inventory.compare_stamp(kRecordedBucket, model::Incarnation(found));
  inventory.set_stamp(model::Incarnation(stamp));
  inventory.unseal(kRecordedBucket, lost_unsynced);
  return inventory.all().at(kRecordedBucket);
}

TEST(Inventory, AnOlderDirectoryStaysStaleUntilTheRightOneReturns) {
  const LogRecord stale = after_startup({.stamp = model::Incarnation(20)}, 10, 30);
  EXPECT_TRUE(stale.stale);
  EXPECT_TRUE(after_startup(stale, 30, 40).stale);
  EXPECT_FALSE(after_startup(stale, 20, 40).stale);
}

TEST(Inventory, APowerLossLowersTheExpectationToWhatWasFsynced) {
  const LogRecord record{.committed = model::Offset(9), .durable = model::Offset(4), .sealed = true};
  EXPECT_EQ(after_startup(record, 1, 2).committed, model::Offset(9));
  EXPECT_EQ(after_startup(record, 1, 2, true).committed, model::Offset(4));
  EXPECT_FALSE(after_startup(record, 1, 2).sealed);
}

// The doubt survives restarts, and does not extend to later rows.
TEST(Inventory, MetadataThatLostAnIsrChangeMakesTheRowsOfThatTimeDoubtful) {
  int urgent = 0;
  Inventory running([&urgent] { ++urgent; });
  running.confirm(kRecordedBucket, model::Offset(0));
  const auto stored = [](const Inventory& from, Inventory& into) {
    for (const auto& [number, page] : from.changes(0).pages)
      into.load(InventoryPage::parse_json(page.to_json()).value());
  };
  Inventory old;
  stored(running, old);
  running.note_saved("disk", 0);
  EXPECT_FALSE(running.has_saved("disk", running.count_isr_change()));
  running.note_saved("disk", 1);
  EXPECT_TRUE(running.has_saved("disk", 1));
  EXPECT_EQ(urgent, 1);
  Inventory current;
  stored(running, current);
  EXPECT_FALSE(current.compare_isr_changes(1));
  EXPECT_EQ(current.find(kRecordedBucket).value_or(LogRecord()).doubtful_end, model::Offset(0));

  EXPECT_TRUE(old.compare_isr_changes(1));
  old.confirm(kRecordedBucket, model::Offset(30));
  Inventory restarted;
  stored(old, restarted);
  EXPECT_FALSE(restarted.compare_isr_changes(1));
  restarted.confirm(kRecordedBucket, model::Offset(40));
  EXPECT_EQ(restarted.find(kRecordedBucket).value_or(LogRecord()).doubtful_end, model::Offset(30));
}

}  // namespace
}  // namespace strom::replica
