// Checks transactional offsets through GroupSet. The coordinator fails over after every step, so each
// expectation also holds for the stored rows.
#include "kafka/group/pending_offsets.h"

#include <gtest/gtest.h>

#include "format/kv_batch.h"
#include "kafka/group/group_rows.h"
#include "kafka/group/group_set.h"

namespace strom::kafka {
namespace {

using namespace std::chrono_literals;

constexpr model::TableBucket kPendingBucket{model::TableId(1), std::nullopt, model::BucketId(0)};

class PendingOffsetsTest : public testing::Test {
 protected:
  void SetUp() override { groups_.emplace(GroupLimits{.offset_retention = 1h}); }
  void pass(Millis time) { now_ = {now_.monotonic + time, now_.wall + time.count()}; }
  void store(std::span<const GroupRow> rows) {
    for (const Buffer& batch : encode_group_rows(rows, 1 << 20)) {
      const auto records = format::KvBatchView::parse(batch)->records().value();
      for (const format::KvRecord& record : records) {
        stored_.erase(strom::to_string(record.key));
        if (!record.is_delete()) stored_[strom::to_string(record.key)] = strom::to_string(record.row);
      }
    }
  }
  void fail_over() {
    store(groups_->take_changes());
    SetUp();
    for (const auto& [key, row] : stored_) groups_->restore(decode_group_row(as_bytes(row)).value(), now_);
  }

  Code add(int64_t producer, int64_t number, int64_t offset, const MemberClaim& claim = {}) {
    const GroupAdmission admission{"id", {producer, 0}, model::TransactionNumber(number), now_.monotonic};
    const Code code =
        groups_->commit_pending("g", claim, admission, {{kPendingBucket, {model::Offset(offset)}}}, now_);
    if (fails_over_) fail_over();
    return code;
  }
  void end(int64_t producer, int64_t number, bool commits) {
    groups_->end_transaction("g", {{producer, 0}, model::TransactionNumber(number), commits}, now_);
    if (fails_over_) fail_over();
  }
  void commit(int64_t offset) {
    EXPECT_EQ(groups_->commit("g", {}, {{kPendingBucket, {model::Offset(offset)}}}, now_), Code::kNone);
    fail_over();
  }
  int64_t committed() {
    const GroupSet::Entry* entry = groups_->find("g");
    return entry == nullptr || entry->offsets.empty() ? -1 : entry->offsets.at(kPendingBucket).offset.value;
  }
  bool is_unstable() { return groups_->pending().buckets("g").contains(kPendingBucket); }
  size_t expire() {
    return groups_->expire(now_, [](const model::TableBucket&) { return true; }).size();
  }

  std::optional<GroupSet> groups_;
  std::map<std::string, std::string> stored_;
  GroupTime now_{1000ms, model::Timestamp(1'700'000'000'000)};
  bool fails_over_ = true;
};

TEST_F(PendingOffsetsTest, OnlyTheCommitOfTheirOwnTransactionStoresThem) {
  EXPECT_EQ(add(7, 1, 10), Code::kNone);
  EXPECT_TRUE(is_unstable());
  end(8, 1, true);
  end(7, 0, true);
  EXPECT_EQ(committed(), -1);
  end(7, 1, true);
  EXPECT_EQ(committed(), 10);
  EXPECT_FALSE(is_unstable());

  add(7, 2, 20);
  end(7, 1, true);
  EXPECT_TRUE(is_unstable());
  end(7, 2, false);
  add(7, 3, 30);
  end(7, 4, true);  // The marker of the third was lost.
  EXPECT_EQ(committed(), 10);
  EXPECT_FALSE(is_unstable());
}

TEST_F(PendingOffsetsTest, OffsetsThatArriveAfterTheirMarkerAreRefused) {
  end(7, 1, false);
  EXPECT_EQ(groups_->find("g"), nullptr);
  EXPECT_EQ(add(7, 1, 10), Code::kInvalidTxnState);
  EXPECT_EQ(add(7, 2, 20), Code::kNone);
  EXPECT_EQ(add(7, 1, 10), Code::kInvalidTxnState);

  // Once the marker is forgotten, a verification from before it is worthless.
  const GroupAdmission late{"id", {7, 0}, model::TransactionNumber(2), now_.monotonic};
  end(7, 2, false);
  pass(PendingOffsets::kMarkerRetention);
  expire();
  EXPECT_EQ(groups_->commit_pending("g", {}, late, {{kPendingBucket, {}}}, now_),
            Code::kCoordinatorLoadInProgress);
  fail_over();
  EXPECT_TRUE(stored_.empty());
}

TEST_F(PendingOffsetsTest, TheOffsetThatArrivedLastWins) {
  add(7, 1, 10);
  commit(5);
  EXPECT_TRUE(is_unstable());
  end(7, 1, true);
  EXPECT_EQ(committed(), 5);

  add(7, 2, 20);
  add(8, 1, 30);
  add(9, 1, 40);
  end(8, 1, true);
  end(7, 2, true);
  EXPECT_EQ(committed(), 30);
  end(9, 1, true);
  EXPECT_EQ(committed(), 40);
}

TEST_F(PendingOffsetsTest, AMarkerThatIsStoredInPartCanBeRepeated) {
  add(7, 1, 10);
  const model::TransactionMarker marker{{7, 0}, model::TransactionNumber(1), true};
  groups_->end_transaction("g", marker, now_);
  const std::vector<GroupRow> rows = groups_->take_changes();
  ASSERT_EQ(rows.size(), 2u);
  store(std::span(rows).first(1));
  fail_over();
  EXPECT_TRUE(is_unstable());
  end(7, 1, true);
  EXPECT_EQ(committed(), 10);
}

TEST_F(PendingOffsetsTest, DeletionRemovesThemAndExpiryWaitsForThem) {
  commit(5);
  add(7, 1, 10);
  pass(2h);
  EXPECT_EQ(expire(), 0u);
  groups_->remove_offsets("g", {&kPendingBucket, 1});
  end(7, 1, true);
  EXPECT_EQ(committed(), -1);

  add(7, 2, 20);
  EXPECT_EQ(groups_->remove("g"), Code::kNone);
  fail_over();
  ASSERT_EQ(groups_->pending().open().size(), 1u);
  end(7, 2, true);
  EXPECT_EQ(groups_->find("g"), nullptr);
  EXPECT_EQ(groups_->bytes(), 0u);
}

TEST_F(PendingOffsetsTest, AMemberThatIsNamedMustBeCurrent) {
  EXPECT_EQ(add(7, 1, 10, {"m", std::nullopt, Generation(1)}), Code::kIllegalGeneration);
  ConsumerHeartbeat join{"m"};
  join.topics.emplace();
  const Generation epoch = groups_->consumer_heartbeat("g", join, now_).epoch;
  EXPECT_EQ(add(7, 1, 10, {"other", std::nullopt, epoch}), Code::kUnknownMemberId);
  EXPECT_EQ(add(7, 1, 10, {"m", std::nullopt, epoch.next()}), Code::kIllegalGeneration);
  EXPECT_FALSE(is_unstable());
  EXPECT_EQ(add(7, 1, 10, {"m", std::nullopt, epoch}), Code::kNone);
  EXPECT_EQ(add(8, 1, 10), Code::kNone);
}

TEST_F(PendingOffsetsTest, RowsAndMemoryStayFlatWithEverNewProducers) {
  fails_over_ = false;
  std::set<model::WriterId> rows;
  size_t bytes_at_start = 0;
  for (int64_t producer = 0; producer < 100'000; ++producer) {
    if (producer % 100 == 0) pass(1ms);
    ASSERT_TRUE(add(producer, 1, producer) == Code::kNone);
    end(producer, 1, true);
    if (producer == 0) bytes_at_start = groups_->bytes();
    if (producer % 10'000 != 9'999) continue;
    for (const GroupRow& row : groups_->take_changes()) {
      if (row.transaction) rows.insert(*row.producer);
      if (row.producer && !row.transaction) rows.erase(*row.producer);
    }
    ASSERT_LE(rows.size(), PendingOffsets::kMaxMarkerBytes / 256);
    ASSERT_EQ(groups_->bytes(), bytes_at_start);
  }
  EXPECT_EQ(committed(), 99'999);
}

}  // namespace
}  // namespace strom::kafka
