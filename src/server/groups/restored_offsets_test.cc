#include "server/groups/restored_offsets.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::server {
namespace {

TEST(RestoredOffsets, OnlyOffsetsPastTheEndMoveAndOnlyTheirGroupsLoseMembers) {
  const model::TableBucket bucket{model::TableId(1), std::nullopt, model::BucketId(0)};
  const model::Offset end(10);
  const coordinator::RestoredEnds ends{{bucket, {end, true}}};
  std::mt19937 random(1);
  kafka::Membership active;
  active.state = kafka::GroupState::kStable;
  active.members.emplace_back();
  std::vector<kafka::GroupRow> rows;
  for (int group = 0; group < 40; ++group) {
    const kafka::CommittedOffset offset{model::Offset(static_cast<int64_t>(8 + random() % 5))};
    rows.push_back({fmt::to_string(group), bucket, std::nullopt, offset});
    rows.push_back({fmt::to_string(group), std::nullopt, active, std::nullopt});
  }
  const std::vector<kafka::GroupRow> before = rows;
  const auto changed = clamp_group_rows(rows, ends, model::Timestamp(4), model::Timestamp(5));
  for (size_t i = 0; i < rows.size(); i += 2) {
    const bool was_past = before[i].offset->offset > end;
    EXPECT_EQ(rows[i].offset->offset, std::min(before[i].offset->offset, end));
    EXPECT_EQ(rows[i + 1].membership->members.empty(), was_past);
    EXPECT_EQ(std::ranges::count(changed, rows[i]) + std::ranges::count(changed, rows[i + 1]),
              was_past ? 2 : 0);
  }
  EXPECT_TRUE(clamp_group_rows(rows, ends, model::Timestamp(4), model::Timestamp(6)).empty());
}

TEST(RestoredOffsets, PendingOffsetsMoveTooAndConsumersJoinAgain) {
  const model::TableBucket bucket{model::TableId(1), std::nullopt, model::BucketId(0)};
  std::vector<kafka::GroupRow> rows(2, {"group"});
  rows[0].transaction = kafka::GroupTransaction{.is_open = true, .offsets = {{bucket, {model::Offset(20)}}}};
  rows[1].consumers = kafka::ConsumerMembership{.epoch = kafka::Generation(3), .members = {{.id = "m"}}};
  const coordinator::RestoredEnds ends{{bucket, {model::Offset(10), true}}};
  EXPECT_EQ(clamp_group_rows(rows, ends, model::Timestamp(4), model::Timestamp(5)).size(), 2u);
  EXPECT_EQ(rows[0].transaction->offsets[0].value.offset, model::Offset(10));
  EXPECT_TRUE(rows[1].consumers->members.empty());
  EXPECT_EQ(rows[1].consumers->epoch, kafka::Generation(3));
}

TEST(RestoredOffsets, CommitsThatAnEarlierReleaseTookAfterTheRestoreStay) {
  const model::TableBucket bucket{model::TableId(1), std::nullopt, model::BucketId(0)};
  const model::Timestamp restored(1'000'000);
  const auto clamped = [&](Millis delay, const coordinator::RestoredEnds& ends) {
    const kafka::CommittedOffset offset{.offset = model::Offset(20), .committed = restored + delay.count()};
    std::vector<kafka::GroupRow> rows{{"group", bucket, std::nullopt, offset}};
    clamp_group_rows(rows, ends, restored, offset.committed);
    return rows[0].offset->offset.value;
  };
  const coordinator::RestoredEnds ends{{bucket, {model::Offset(10), false}}};
  EXPECT_EQ(clamped(std::chrono::minutes(1), ends), 10);
  EXPECT_EQ(clamped(std::chrono::hours(1), ends), 20);
  EXPECT_EQ(clamped(std::chrono::hours(1), {}), 20);  // The table was created after the restore.
}

}  // namespace
}  // namespace strom::server
