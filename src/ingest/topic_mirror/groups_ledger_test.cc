// Runs the ledger of a mirror's groups against a real GroupSet, and checks what is copied, what a sync waits
// for, and what the status says.
#include "ingest/topic_mirror/groups_ledger.h"

#include <random>

#include <gmock/gmock.h>

#include "ingest/topic_mirror/groups_obstacles.h"
#include "ingest/topic_mirror/groups_report.h"
#include "kafka/group/group_set.h"

namespace strom::ingest::topic_mirror {
namespace {

using namespace std::chrono_literals;

class GroupLedgerTest : public testing::Test {
 protected:
  static model::TableBucket bucket(const GroupTopic& topic, int32_t partition) {
    return {topic.table, std::nullopt, model::BucketId(partition)};
  }

  void pass(async::Duration time, bool checks = true) {
    now_ = now_ + time;
    if (checks) orders_.checked = now_;
    ledger_.set_topic("orders", orders_);
  }
  void commit(const std::string& group, int64_t offset, std::string metadata = "") {
    source_[group].topics["orders"][0] = {offset, std::move(metadata)};
  }
  client::GroupCopyResult store(const client::GroupCopy& copy) {
    std::map<model::TableId, client::TopicCopyResult> results;
    for (const client::TopicCopy& topic : copy.topics) {
      kafka::OffsetCopy offsets{topic.table, topic.topic, 0, {}, topic.may_rewind, topic.may_delete};
      for (const auto& [partition, value] : topic.offsets) {
        offsets.offsets.push_back({bucket(orders_, partition),
                                   {.offset = model::Offset(value.offset), .metadata = value.metadata}});
      }
      client::TopicCopyResult& result = results[topic.table];
      result.outcome = static_cast<client::TopicCopyResult::Outcome>(target_.copy(copy.group, offsets, {}));
      if (result.outcome != client::TopicCopyResult::Outcome::kMoved) continue;
      for (const auto& [table, mark] : target_.find(copy.group)->marks) {
        for (const auto& [partition, offset] : mark.moved_at) result.moved_at[partition.value] = offset.value;
      }
    }
    return results;
  }
  // Returns the number of groups that were read.
  size_t run(bool is_round = true, bool checks = true) {
    pass(is_round ? 5000ms : 300ms, checks);
    GroupListing listing;
    for (const auto& [id, reading] : source_) listing.groups.push_back({id});
    ledger_.take_listing(listing, ledger_.last_request());
    const std::vector<std::string> groups = ledger_.choose(now_, is_round);
    for (const std::string& id : groups) {
      SourceWatermarks watermarks;
      if (ledger_.awaited_topics({id}).contains("orders")) watermarks["orders"] = {source_end_};
      GroupVisit visit{id, source_.contains(id) ? source_.at(id) : GroupReading(), ledger_.last_request(),
                       now_};
      if (denied_.contains(id)) visit.reading = make_error(ErrorCode::kAuthorization, "denied");
      ledger_.plan(visit);
      ledger_.take(visit, store(visit.copy), watermarks);
    }
    return groups.size();
  }
  std::optional<client::CopiedOffset> copied(const std::string& group) const {
    const kafka::GroupSet::Entry* entry = target_.find(group);
    if (entry == nullptr || !entry->offsets.contains(bucket(orders_, 0))) return std::nullopt;
    const kafka::CommittedOffset& value = entry->offsets.at(bucket(orders_, 0));
    return client::CopiedOffset{value.offset.value, value.metadata};
  }
  int64_t offset(const std::string& group) const { return copied(group) ? copied(group)->offset : -1; }
  std::optional<GroupObstacle> obstacle(int64_t request, std::string_view topic = {}) const {
    return GroupObstacles(ledger_).of(request, topic);
  }
  GroupsSummary summary() const { return summarize_groups(ledger_, {{"orders", "kafka.orders"}}, now_); }

  async::Instant now_{1};
  GroupTopic orders_{model::TableId(1), {100}};
  int64_t source_end_ = 1000;
  std::map<std::string, GroupReading> source_;
  std::set<std::string> denied_;
  GroupLedger ledger_;
  kafka::GroupSet target_{kafka::GroupLimits()};
};

TEST_F(GroupLedgerTest, ASyncWaitsUntilTheOffsetThatItFirstReadIsCopied) {
  commit("g", 150, "time");
  const int64_t sync = ledger_.request(now_);
  run(false);
  EXPECT_EQ(copied("g"), (client::CopiedOffset{100, ""}));
  EXPECT_THAT(obstacle(sync).value().reason, testing::HasSubstr("group g is at offset 150"));
  EXPECT_FALSE(obstacle(sync, "clicks"));
  EXPECT_EQ(run(false), 0);
  commit("g", 300, "time");
  orders_.ends = {150};
  run(false);
  EXPECT_FALSE(obstacle(sync));
  const int64_t next = ledger_.request(now_);
  run(false);
  EXPECT_TRUE(obstacle(next));
  orders_.ends = {300};
  run(false);
  EXPECT_FALSE(obstacle(next));
  EXPECT_EQ(copied("g"), (client::CopiedOffset{300, "time"}));
}

TEST_F(GroupLedgerTest, AnOffsetPastTheSourcesEndOrTheFinalOffsetHoldsUpNothing) {
  commit("g", 5000);
  const int64_t sync = ledger_.request(now_);
  run();
  run();
  EXPECT_FALSE(obstacle(sync));
  EXPECT_EQ(summary().warnings.at(0).code, "group_past_end");
  commit("g", 500);
  orders_.promoted = true;
  const int64_t next = ledger_.request(now_);
  run(false);
  EXPECT_FALSE(obstacle(next));
  EXPECT_EQ(offset("g"), 100);
}

TEST_F(GroupLedgerTest, RewindsAndDeletionsWaitForALaterCheckOfTheTopic) {
  commit("reset", 50);
  commit("deleted", 50);
  run();
  commit("reset", 10);
  source_.erase("deleted");
  const int64_t sync = ledger_.request(now_);
  for (int i = 0; i < 10; ++i) run(true, false);
  EXPECT_EQ(offset("reset"), 50);
  EXPECT_EQ(offset("deleted"), 50);
  EXPECT_TRUE(obstacle(sync));
  commit("reset", 70);  // This may be an offset in a recreated topic.
  run(true, false);
  EXPECT_EQ(offset("reset"), 50);
  commit("reset", 10);
  run();
  EXPECT_EQ(offset("reset"), 10);
  EXPECT_EQ(offset("deleted"), -1);
  EXPECT_FALSE(obstacle(sync));
  EXPECT_EQ(ledger_.groups().size(), 1);
}

TEST_F(GroupLedgerTest, NothingIsDeletedAfterThePromotion) {
  commit("g", 50);
  run();
  orders_.promoted = true;
  source_.clear();
  const int64_t sync = ledger_.request(now_);
  for (int i = 0; i < 3; ++i) run();
  EXPECT_EQ(offset("g"), 50);
  EXPECT_FALSE(obstacle(sync));
}

TEST_F(GroupLedgerTest, AHangingTransactionOrADeniedGroupFailsASyncAfterTheOthersAreCopied) {
  commit("hangs", 5);
  source_["hangs"].unstable.emplace("orders", 0);
  commit("slow", 200);
  const int64_t sync = ledger_.request(now_);
  for (int i = 0; i < 3; ++i) run();
  EXPECT_EQ(offset("hangs"), 5);
  EXPECT_FALSE(obstacle(sync).value().needs_user);
  orders_.ends = {200};
  run(false);
  EXPECT_TRUE(obstacle(sync).value().needs_user);
  EXPECT_FALSE(obstacle(sync, "clicks"));
  source_["hangs"].unstable.clear();
  denied_.insert("slow");
  const int64_t next = ledger_.request(now_);
  EXPECT_FALSE(obstacle(next).value().needs_user);
  run(false);
  EXPECT_THAT(obstacle(next, "clicks").value().reason, testing::HasSubstr("group slow is not copied"));
  EXPECT_TRUE(obstacle(next).value().needs_user);
  EXPECT_EQ(summary().groups.failed, 1);
}

TEST_F(GroupLedgerTest, WarnsOfAGroupThatMovedEarlyOrIsActiveOnBothSides) {
  commit("it's", 10);
  run();
  commit("it's", 30);
  ASSERT_EQ(target_.commit("it's", {}, {{bucket(orders_, 0), {model::Offset(12)}}}, {}), kafka::Code::kNone);
  run();
  EXPECT_EQ(summary().groups.moved, 1);
  EXPECT_THAT(summary().warnings.at(0).message, testing::HasSubstr("moved here 20 offsets before"));
  EXPECT_THAT(summary().warnings.at(0).remedy,
              testing::HasSubstr("`strom group delete 'it'\\''s' --table kafka.orders`"));
  commit("it's", 40);
  run();
  EXPECT_EQ(summary().groups.active_on_both, 1);
  EXPECT_TRUE(summary().warnings.at(0).urgent);
  EXPECT_EQ(offset("it's"), 12);
  EXPECT_EQ(command_to_copy_again("-g", {"kafka.t"}), "strom group delete --table kafka.t -- -g");
}

TEST_F(GroupLedgerTest, ARoundReadsABoundedNumberOfGroupsAndNeglectsNone) {
  constexpr int kGroups = 2000;
  for (int i = 0; i < kGroups; ++i) commit(std::to_string(i), 1);
  EXPECT_EQ(run(), kGroups);
  for (int i = 0; i < kGroups; ++i) commit(std::to_string(i), 2);
  for (int round = 0; round < 20; ++round) EXPECT_EQ(run(), GroupLedger::kGroupsPerRound);
  for (int i = 0; i < kGroups; ++i) ASSERT_EQ(offset(std::to_string(i)), 2) << i;
  EXPECT_EQ(summary().groups.copied, kGroups);
  EXPECT_EQ(summary().groups.groups.size(), 100);
  ledger_.request(now_);
  EXPECT_EQ(run(false), kGroups);
}

// The group commits, is reset and has transactions at random, until it stops and a sync begins.
TEST_F(GroupLedgerTest, ASyncThatSucceedsHasCopiedTheLastOffset) {
  std::mt19937 random(11);
  const auto below = [&random](int64_t limit) { return static_cast<int64_t>(random() % limit); };
  int succeeded = 0;
  for (int move = 0; move < 500; ++move) {
    int64_t last = 0;
    for (int64_t step = below(4); step >= 0; --step) {
      source_end_ += below(50);
      commit("g", last = source_end_ - below(100));
      if (below(4) == 0) source_["g"].unstable.emplace("orders", 0);
      if (below(4) == 0) ledger_.request(now_);
      run(below(2) == 0, below(2) == 0);
    }
    const int64_t sync = ledger_.request(now_);
    for (int step = 0; step < 10 && obstacle(sync); ++step) {
      if (below(2) == 0 && source_["g"].unstable.erase({"orders", 0}) > 0) commit("g", last = source_end_);
      orders_.ends[0] += below(source_end_ - orders_.ends[0] + 1);
      run(below(4) == 0, below(2) == 0);
      ASSERT_LE(offset("g"), orders_.ends[0]);
    }
    if (obstacle(sync)) continue;
    ++succeeded;
    ASSERT_TRUE(source_["g"].unstable.empty()) << "move " << move;
    ASSERT_EQ(offset("g"), last) << "move " << move;
  }
  EXPECT_GT(succeeded, 250);
}

}  // namespace
}  // namespace strom::ingest::topic_mirror
