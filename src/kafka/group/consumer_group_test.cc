// Checks single transitions of the consumer protocol, its limits, and changes of a group's protocol.
#include "kafka/group/consumer_group.h"

#include <gtest/gtest.h>

#include "kafka/group/group_set.h"

namespace strom::kafka {
namespace {

using namespace std::chrono_literals;

ConsumerPartitions partitions_of_clicks(std::initializer_list<int32_t> indexes) {
  ConsumerPartitions partitions;
  for (const int32_t index : indexes) partitions.push_back({model::TableId(1), index});
  return partitions;
}

class ConsumerGroupTest : public testing::Test {
 protected:
  void SetUp() override { limit({.initial_rebalance_delay = 0ms}); }
  void limit(GroupLimits limits) {
    groups_.emplace(limits, [this](const std::string& name) {
      return name == "clicks" ? clicks_ : std::optional<SubscribedTopic>();
    });
  }
  void pass(Millis time) {
    now_ = {now_.monotonic + time, now_.wall + time.count()};
    groups_->tick(now_);
  }

  static ConsumerHeartbeat joining(std::string id, std::optional<std::string> instance = std::nullopt) {
    ConsumerHeartbeat beat{std::move(id), kJoiningEpoch, std::move(instance)};
    beat.rebalance_timeout = 20s;
    beat.topics.emplace(1, "clicks");
    beat.owned.emplace();
    return beat;
  }
  ConsumerOutcome send(ConsumerHeartbeat beat) {
    return groups_->consumer_heartbeat("g", std::move(beat), now_);
  }
  ConsumerOutcome report(std::string id, Generation epoch, ConsumerPartitions owned) {
    return send({.member_id = std::move(id), .epoch = epoch, .owned = std::move(owned)});
  }
  Code commit(std::string id, Generation epoch, int32_t index) {
    const MemberClaim claim{.member_id = std::move(id), .generation = epoch, .knows_epochs = true};
    return groups_->commit("g", claim, {{partitions_of_clicks({index})[0].bucket(), {model::Offset(5)}}},
                           now_);
  }
  JoinOutcome join_classic(std::string protocol_type = "consumer",
                           std::optional<std::string> instance = std::nullopt) {
    MemberJoin request{{.session_timeout = 10s, .protocols = {{"range", {}}}}, std::move(protocol_type), "1"};
    request.confirms_member_id = false;
    request.member.instance_id = std::move(instance);
    std::optional<JoinOutcome> outcome;
    groups_->join("g", std::move(request), now_, [&](JoinOutcome result) { outcome = std::move(result); });
    return outcome.value();
  }
  const GroupSet::Entry& entry() { return *groups_->find("g"); }

  std::optional<SubscribedTopic> clicks_ = SubscribedTopic{"clicks", model::TableId(1), 2};
  std::optional<GroupSet> groups_;
  GroupTime now_{1000ms, model::Timestamp(1'700'000'000'000)};
};

TEST_F(ConsumerGroupTest, APartitionMovesOnlyAfterItsRelease) {
  const Generation first = send(joining("a")).epoch;
  const ConsumerOutcome joined = send(joining("b"));
  const Generation second = joined.epoch;
  EXPECT_EQ(joined.assignment, ConsumerPartitions());
  const ConsumerOutcome revoked = send({"a", first});
  EXPECT_EQ(revoked.epoch, first);
  EXPECT_EQ(revoked.assignment, partitions_of_clicks({0}));
  EXPECT_EQ(commit("a", first, 1), Code::kNone);
  EXPECT_EQ(report("a", first, partitions_of_clicks({0, 1})).epoch, first);
  EXPECT_TRUE(groups_->renew_consumer("g", {"b", second}, now_).is_settled);
  EXPECT_EQ(entry().state(), GroupState::kReconciling);

  EXPECT_EQ(report("a", first, partitions_of_clicks({0})).epoch, second);
  EXPECT_FALSE(groups_->renew_consumer("g", {"b", second}, now_).is_settled);
  EXPECT_EQ(send({"b", second}).assignment, partitions_of_clicks({1}));
  EXPECT_EQ(entry().state(), GroupState::kStable);

  // The earlier epoch stays valid for what the member has kept, and after a lost response.
  EXPECT_EQ(commit("a", first, 0), Code::kNone);
  EXPECT_EQ(commit("a", first, 1), Code::kStaleMemberEpoch);
  EXPECT_EQ(commit("b", first, 1), Code::kStaleMemberEpoch);
  EXPECT_EQ(commit("a", second.next(), 0), Code::kStaleMemberEpoch);
  EXPECT_EQ(commit("", kNoGeneration, 0), Code::kUnknownMemberId);
  EXPECT_EQ(report("a", first, partitions_of_clicks({0})).epoch, second);
  EXPECT_EQ(report("a", first, partitions_of_clicks({0, 1})).error, Code::kFencedMemberEpoch);
}

TEST_F(ConsumerGroupTest, AMemberThatNeverReleasesIsRemoved) {
  const Generation first = send(joining("a")).epoch;
  const Generation second = send(joining("b")).epoch;
  send({"a", first});
  pass(19s);
  EXPECT_TRUE(groups_->renew_consumer("g", {"a", first}, now_).is_settled);
  pass(1s);
  EXPECT_EQ(entry().state(), GroupState::kAssigning);
  EXPECT_EQ(send({"a", first}).error, Code::kUnknownMemberId);
  EXPECT_EQ(send({"b", second}).assignment, partitions_of_clicks({0, 1}));
}

TEST_F(ConsumerGroupTest, AStaticMemberReturnsToItsPartitionsInTheSameEpoch) {
  const ConsumerOutcome joined = send(joining("old", "host"));
  EXPECT_EQ(send(joining("new", "host")).error, Code::kUnreleasedInstanceId);
  EXPECT_EQ(send({"old", kAwayEpoch, "host"}).epoch, kAwayEpoch);
  pass(44s);
  const ConsumerOutcome returned = send(joining("new", "host"));
  EXPECT_EQ(returned.epoch, joined.epoch);
  EXPECT_EQ(returned.assignment, joined.assignment);
  EXPECT_EQ(send({"old", joined.epoch, "host"}).error, Code::kFencedInstanceId);
  EXPECT_EQ(groups_->leave("g", {"", "host"}, now_), Code::kNone);
  EXPECT_EQ(entry().state(), GroupState::kEmpty);
}

TEST_F(ConsumerGroupTest, FollowsItsTopics) {
  Generation epoch = send(joining("a")).epoch;
  const auto after_change = [&](std::optional<SubscribedTopic> topic) {
    clicks_ = std::move(topic);
    pass(5s);
    EXPECT_FALSE(groups_->renew_consumer("g", {"a", epoch}, now_).is_settled);
    const ConsumerOutcome outcome = report("a", epoch, {});
    epoch = outcome.epoch;
    return outcome.assignment;
  };
  EXPECT_EQ(after_change(SubscribedTopic{"clicks", model::TableId(1), 3}), partitions_of_clicks({0, 1, 2}));
  EXPECT_EQ(after_change(std::nullopt), ConsumerPartitions());
  EXPECT_EQ(after_change(SubscribedTopic{"clicks", model::TableId(9), 1}),
            (ConsumerPartitions{{model::TableId(9), 0}}));
}

TEST_F(ConsumerGroupTest, APatternGivesAMemberOnlyWhatItsViewerSees) {
  const auto join_with = [&](const std::string& viewer, std::vector<std::string> visible) {
    ConsumerHeartbeat beat = joining(viewer);
    beat.topics.reset();
    beat.pattern = ".*";
    beat.matches = PatternMatches{{".*", viewer}, std::move(visible)};
    return send(std::move(beat));
  };
  join_with("alice", {"clicks"});
  const Generation epoch = join_with("bob", {}).epoch;
  EXPECT_EQ(entry().consumers->membership().members[0].target, partitions_of_clicks({0, 1}));
  ConsumerHeartbeat beat{.member_id = "bob", .epoch = epoch, .viewer = "bob"};
  EXPECT_EQ(groups_->renew_consumer("g", beat, now_).pattern, ".*");
  EXPECT_TRUE(groups_->renew_consumer("g", beat, now_).is_settled);
  beat.matches = PatternMatches{{".*", "bob"}, {"clicks"}};
  EXPECT_FALSE(groups_->renew_consumer("g", beat, now_).is_settled);
  send(beat);
  EXPECT_EQ(entry().consumers->membership().members[1].target, partitions_of_clicks({1}));
}

TEST_F(ConsumerGroupTest, TheProtocolChangesWhenTheGroupIsEmptyAndKeepsItsOffsets) {
  const JoinOutcome classic = join_classic();
  EXPECT_EQ(send(joining("a")).error, Code::kCoordinatorLoadInProgress);
  EXPECT_EQ(groups_->leave("g", {classic.member_id}, now_), Code::kNone);
  const Generation epoch = send(joining("a")).epoch;
  EXPECT_EQ(commit("a", epoch, 0), Code::kNone);
  EXPECT_EQ(join_classic().error, Code::kCoordinatorLoadInProgress);
  EXPECT_EQ(join_classic("connect").error, Code::kInconsistentGroupProtocol);
  EXPECT_EQ(groups_->remove("g"), Code::kNonEmptyGroup);
  std::vector<GroupRow> rows = groups_->take_changes();
  send({"a", kLeavingEpoch});
  EXPECT_EQ(entry().type(), "consumer");
  EXPECT_EQ(join_classic().error, Code::kNone);
  EXPECT_EQ(entry().type(), "classic");
  EXPECT_EQ(entry().offsets.size(), 1u);

  // Only the first row of the second change is stored.
  std::erase_if(rows, [](const GroupRow& row) { return row.membership.has_value(); });
  rows.push_back(groups_->take_changes().at(0));
  limit({});
  for (GroupRow& row : rows) groups_->restore(std::move(row), now_);
  EXPECT_EQ(entry().type(), "classic");
  EXPECT_EQ(groups_->take_changes(), (std::vector<GroupRow>{{.group = "g", .is_of_consumers = true}}));
}

TEST_F(ConsumerGroupTest, AStaticMemberChangesItsProtocolWithoutWaitingForItsSession) {
  EXPECT_EQ(join_classic("consumer", "host").error, Code::kNone);
  EXPECT_EQ(send(joining("b", "other")).error, Code::kCoordinatorLoadInProgress);
  EXPECT_EQ(send(joining("a", "host")).assignment, partitions_of_clicks({0, 1}));
  EXPECT_EQ(join_classic("consumer", "other").error, Code::kCoordinatorLoadInProgress);
  EXPECT_EQ(join_classic("consumer", "host").error, Code::kNone);
}

TEST_F(ConsumerGroupTest, RefusedJoinsLeaveNothingBehind) {
  limit({.max_members = 1, .max_bytes = 8000});
  clicks_->partitions = 1000;
  EXPECT_EQ(send(joining("a")).error, Code::kGroupMaxSizeReached);
  EXPECT_EQ(groups_->find("g"), nullptr);
  EXPECT_EQ(groups_->bytes(), 0u);
  EXPECT_FALSE(groups_->has_changes());
  clicks_->partitions = 2;
  EXPECT_EQ(send(joining("a")).error, Code::kNone);
  EXPECT_EQ(send(joining("b")).error, Code::kGroupMaxSizeReached);
}

TEST_F(ConsumerGroupTest, OffsetsExpireOnlyAfterTheLastMember) {
  limit({.offset_retention = 10s});
  const auto expire = [&] { return groups_->expire(now_, [](const auto&) { return true; }).size(); };
  EXPECT_EQ(commit("a", send(joining("a")).epoch, 0), Code::kNone);
  pass(44s);
  EXPECT_EQ(expire(), 0u);
  pass(1s);
  EXPECT_EQ(expire(), 0u);
  pass(10s);
  EXPECT_EQ(expire(), 1u);
}

}  // namespace
}  // namespace strom::kafka
