// Checks that a mirror's offsets never replace a group's own, that the marks survive a new coordinator, and
// that copies expire only after their topic's promotion.
#include <random>

#include <gtest/gtest.h>

#include "format/kv_batch.h"
#include "kafka/codec.h"
#include "kafka/group/group_rows.h"
#include "kafka/group/group_set.h"

namespace strom::kafka {
namespace {

using namespace std::chrono_literals;

class CopiedOffsetsTest : public testing::Test {
 protected:
  using Offsets = std::map<int32_t, int64_t>;
  using RowKey = std::tuple<std::optional<model::TableBucket>, std::optional<model::WriterId>, bool,
                            std::optional<model::TableId>>;
  static constexpr model::TableId kOrders{1};
  static constexpr model::TableId kClicks{2};

  void SetUp() override { groups_.emplace(limits_, lookup()); }
  static TopicLookup lookup() {
    return [](const std::string& name) -> std::optional<SubscribedTopic> {
      return SubscribedTopic{name, kOrders, 2};
    };
  }
  static std::string name_of(model::TableId table) { return table == kOrders ? "orders" : "clicks"; }
  static std::vector<OffsetUpdate> updates(model::TableId table, const Offsets& offsets) {
    std::vector<OffsetUpdate> all;
    for (const auto& [partition, offset] : offsets)
      all.push_back({{table, std::nullopt, model::BucketId(partition)}, {model::Offset(offset)}});
    return all;
  }

  CopyOutcome copy(const Offsets& offsets, model::TableId table = kOrders, bool exact = true) {
    return groups_->copy("g", {table, name_of(table), ++stamp_, updates(table, offsets), exact, exact}, now_);
  }
  void commit(const Offsets& offsets, model::TableId table = kOrders) {
    ASSERT_EQ(groups_->commit("g", {}, updates(table, offsets), now_), Code::kNone);
  }
  Offsets stored(model::TableId table = kOrders) const {
    Offsets offsets;
    if (groups_->find("g") == nullptr) return offsets;
    for (const auto& [bucket, value] : groups_->find("g")->offsets) {
      if (bucket.table == table) offsets[bucket.bucket.value] = value.offset.value;
    }
    return offsets;
  }
  MemberClaim join(std::vector<std::string> topics) {
    Codec codec(Buffer(), 0, false);
    int16_t version = 0;
    codec(version, topics);
    MemberClaim claim;
    groups_->join("g",
                  {.member = {.session_timeout = 10s,
                              .rebalance_timeout = 60s,
                              .protocols = {{"range", codec.output()}}},
                   .protocol_type = "consumer",
                   .random_id = "1",
                   .confirms_member_id = false},
                  now_, [&](const JoinOutcome& outcome) { claim.member_id = outcome.member_id; });
    store();
    return claim;
  }
  // Stores the first `limit` changes.
  void store(size_t limit = SIZE_MAX) {
    for (const GroupRow& row : groups_->take_changes()) {
      if (limit-- == 0) return;
      const RowKey key(row.bucket, row.producer, row.is_of_consumers, row.marked);
      rows_.erase(key);
      if (!row.has_value()) continue;
      const Buffer batch = encode_group_rows({&row, 1}, SIZE_MAX).at(0);
      const ByteView bytes = format::KvBatchView::parse(batch).value().records().value().at(0).row;
      rows_.emplace(key, decode_group_row(bytes).value());
    }
  }
  void fail_over(size_t limit = SIZE_MAX) {
    store(limit);
    groups_.emplace(limits_, lookup());
    for (const auto& [key, row] : rows_) groups_->restore(row, now_);
  }
  bool survives(Millis time, bool is_mirrored) {
    now_ = {now_.monotonic + time, now_.wall + time.count()};
    groups_->release_copies(now_, [=](model::TableId) { return is_mirrored; });
    return groups_->expire(now_, [](const model::TableBucket&) { return true; }).empty();
  }

  GroupLimits limits_{.initial_rebalance_delay = 0ms};
  std::optional<GroupSet> groups_;
  std::map<RowKey, GroupRow> rows_;
  GroupTime now_{1000ms, model::Timestamp(1'700'000'000'000)};
  int64_t stamp_ = 0;
};

TEST_F(CopiedOffsetsTest, RewindsAndDeletesOnlyIfAllowed) {
  EXPECT_EQ(copy({{0, 5}, {1, 7}}, kOrders, false), CopyOutcome::kCopied);
  EXPECT_EQ(copy({{0, 2}, {1, 8}}, kOrders, false), CopyOutcome::kRewindHeld);
  EXPECT_EQ(copy({{0, 6}}, kOrders, false), CopyOutcome::kDeletionHeld);
  EXPECT_EQ(stored(), (Offsets{{0, 6}, {1, 8}}));
  EXPECT_EQ(copy({{0, 2}}), CopyOutcome::kCopied);
  EXPECT_EQ(stored(), (Offsets{{0, 2}}));
  store();
  EXPECT_EQ(copy({{0, 2}}), CopyOutcome::kCopied);
  EXPECT_FALSE(groups_->has_changes());
  EXPECT_EQ(copy({}), CopyOutcome::kCopied);
  store();
  EXPECT_TRUE(rows_.empty());
  EXPECT_EQ(groups_->bytes(), 0);
}

TEST_F(CopiedOffsetsTest, RefusesAnEarlierReadingAndOneWithoutRoom) {
  stamp_ = 10;
  copy({{0, 5}});
  fail_over();
  stamp_ = 3;
  EXPECT_EQ(copy({{0, 4}}), CopyOutcome::kStale);
  EXPECT_EQ(stored(), (Offsets{{0, 5}}));
  limits_.max_bytes = groups_->bytes();
  fail_over();
  stamp_ = 20;
  EXPECT_EQ(copy({{0, 6}}), CopyOutcome::kCopied);
  EXPECT_EQ(copy({{0, 7}, {1, 1}}), CopyOutcome::kNoRoom);
  EXPECT_EQ(stored(), (Offsets{{0, 6}}));
}

TEST_F(CopiedOffsetsTest, ACommitMovesTheGroupInItsTopicUntilItsOffsetsAreDeleted) {
  copy({{0, 5}, {1, 7}});
  copy({{0, 1}}, kClicks);
  commit({{0, 6}});
  fail_over();
  EXPECT_EQ(copy({{0, 9}, {1, 9}}), CopyOutcome::kMoved);
  EXPECT_EQ(copy({{0, 2}}, kClicks), CopyOutcome::kCopied);
  EXPECT_EQ(stored(), (Offsets{{0, 6}, {1, 7}}));
  EXPECT_EQ(groups_->find("g")->marks.at(kOrders).moved_at.at(0).offset, model::Offset(5));
  const auto both = updates(kOrders, stored());
  groups_->remove_offsets("g", std::vector{both[0].bucket});
  EXPECT_EQ(copy({{0, 9}}), CopyOutcome::kMoved);
  groups_->remove_offsets("g", std::vector{both[1].bucket});
  fail_over();
  EXPECT_EQ(copy({{0, 9}}), CopyOutcome::kCopied);
}

TEST_F(CopiedOffsetsTest, KeepsOffsetsThatPredateTheMirror) {
  commit({{0, 6}});
  EXPECT_EQ(copy({{1, 9}}), CopyOutcome::kMoved);
  EXPECT_EQ(copy({}), CopyOutcome::kMoved);
  EXPECT_EQ(stored(), (Offsets{{0, 6}}));
}

TEST_F(CopiedOffsetsTest, AClassicMemberMovesTheGroupInTheTopicsThatItSubscribesTo) {
  copy({{0, 5}});
  const MemberClaim member = join({"orders"});
  EXPECT_EQ(copy({{0, 1}}, kClicks), CopyOutcome::kCopied);
  ASSERT_EQ(groups_->leave("g", member, now_), Code::kNone);
  fail_over();
  EXPECT_EQ(copy({{0, 9}}), CopyOutcome::kMoved);
  EXPECT_EQ(copy({{0, 2}}, kClicks), CopyOutcome::kCopied);
}

TEST_F(CopiedOffsetsTest, AMemberOfTheConsumerProtocolMovesTheGroup) {
  copy({{0, 5}});
  ConsumerHeartbeat heartbeat{.member_id = "m", .rebalance_timeout = 60s};
  heartbeat.topics.emplace(1, "orders");
  heartbeat.owned.emplace();
  ASSERT_EQ(groups_->consumer_heartbeat("g", heartbeat, now_).error, Code::kNone);
  store();
  ASSERT_EQ(groups_->leave("g", {.member_id = "m"}, now_), Code::kNone);
  fail_over();
  EXPECT_EQ(copy({{0, 9}}), CopyOutcome::kMoved);
  EXPECT_EQ(copy({{0, 2}}, kClicks), CopyOutcome::kCopied);
}

TEST_F(CopiedOffsetsTest, AMemberWithoutOffsetsHoldsOffTheFirstCopy) {
  join({"orders"});
  EXPECT_EQ(copy({{0, 9}}), CopyOutcome::kMoved);
  EXPECT_EQ(stored(), Offsets());
}

TEST_F(CopiedOffsetsTest, PendingOffsetsMoveTheGroup) {
  copy({{0, 5}});
  const GroupAdmission admission{"t", {1, 0}, model::TransactionNumber(1), now_.monotonic};
  ASSERT_EQ(groups_->commit_pending("g", {}, admission, updates(kOrders, {{0, 6}}), now_), Code::kNone);
  ASSERT_EQ(groups_->commit_pending("g", {}, admission, updates(kClicks, {{0, 6}}), now_), Code::kNone);
  fail_over();
  EXPECT_EQ(copy({{0, 9}}), CopyOutcome::kMoved);
  EXPECT_EQ(copy({{0, 9}}, kClicks), CopyOutcome::kMoved);
}

TEST_F(CopiedOffsetsTest, RetentionStartsWithThePromotion) {
  const Millis retention = limits_.offset_retention;
  copy({{0, 5}});
  EXPECT_TRUE(survives(3 * retention, true));
  fail_over();
  EXPECT_TRUE(survives(3 * retention, false));
  fail_over();
  EXPECT_TRUE(survives(retention - 1ms, false));
  copy({{0, 5}});  // The source still has the group.
  EXPECT_TRUE(survives(retention, false));
  EXPECT_FALSE(survives(retention, false));
  store();
  EXPECT_TRUE(rows_.empty());
}

// Failovers store a random prefix of the changes. A commit that has survived is never replaced.
TEST_F(CopiedOffsetsTest, NoPartialWriteTurnsACommitIntoACopy) {
  constexpr int64_t kOwn = 1000;
  const auto is_own = [](const auto& offset) { return offset.second >= kOwn; };
  std::mt19937 random(7);
  for (int step = 0; step < 3000; ++step) {
    const Offsets before = stored();
    const auto partition = static_cast<int32_t>(random() % 3);
    const auto offset = static_cast<int64_t>(random() % kOwn);
    const auto action = random() % 10;
    if (action == 0) {
      commit({{partition, kOwn + offset}});
    } else if (action == 1) {
      groups_->remove("g");
      store();
    } else if (action < 5) {
      fail_over(random() % 4);
    } else if (const CopyOutcome outcome = copy({{partition, offset}}); std::ranges::any_of(before, is_own)) {
      ASSERT_EQ(outcome, CopyOutcome::kMoved) << "step " << step;
      ASSERT_EQ(stored(), before) << "step " << step;
    }
  }
}

}  // namespace
}  // namespace strom::kafka
