// Checks single transitions of the group protocol, its limits and the expiry of offsets.
#include "kafka/group/group_set.h"

#include <gtest/gtest.h>

#include "kafka/codec.h"
#include "kafka/group/consumer_protocol.h"

namespace strom::kafka {
namespace {

using namespace std::chrono_literals;

Buffer subscription_to(std::vector<std::string> topics) {
  Codec codec(Buffer(), 0, false);
  int16_t version = 0;
  codec(version, topics);
  return codec.output();
}

class GroupSetTest : public testing::Test {
 protected:
  using Joining = std::shared_ptr<std::optional<JoinOutcome>>;

  void SetUp() override { limit({.initial_rebalance_delay = 0ms}); }
  void limit(GroupLimits limits) { groups_.emplace(limits); }
  void pass(Millis time) {
    now_ = {now_.monotonic + time, now_.wall + time.count()};
    groups_->tick(now_);
  }

  MemberJoin request(std::string id = "", std::optional<std::string> instance = std::nullopt) {
    return {.member = {.id = std::move(id),
                       .instance_id = std::move(instance),
                       .client_id = "client",
                       .session_timeout = 10s,
                       .rebalance_timeout = 60s,
                       .protocols = {{"range", subscription_to({"clicks"})}}},
            .protocol_type = "consumer",
            .random_id = std::to_string(++ids_),
            .confirms_member_id = false};
  }
  Joining join(MemberJoin request) {
    auto outcome = std::make_shared<std::optional<JoinOutcome>>();
    groups_->join("g", std::move(request), now_, [outcome](const JoinOutcome& result) { *outcome = result; });
    return outcome;
  }
  Code join_error(MemberJoin request) { return join(std::move(request))->value().error; }
  static MemberClaim claim(const Joining& joined) {
    return {.member_id = joined->value().member_id, .generation = joined->value().generation};
  }
  SyncOutcome sync(MemberSync request) {
    std::optional<SyncOutcome> outcome;
    groups_->sync("g", std::move(request), now_, [&](const SyncOutcome& result) { outcome = result; });
    return outcome.value();
  }
  // Forms a stable group of one member, whose assignment is the byte 7.
  MemberClaim form(MemberJoin first) {
    const MemberClaim member = claim(join(std::move(first)));
    EXPECT_EQ(sync({.claim = member, .assignments = {{member.member_id, {7}}}}).assignment, Buffer{7});
    return member;
  }
  Code commit(const MemberClaim& member, int32_t bucket = 0, const std::string& metadata = "") {
    const model::TableBucket key{model::TableId(1), std::nullopt, model::BucketId(bucket)};
    return groups_->commit("g", member, {{key, {.offset = model::Offset(5), .metadata = metadata}}}, now_);
  }
  Code heartbeat(const MemberClaim& member) { return groups_->heartbeat("g", member, now_); }
  const Group& group() { return groups_->find("g")->group; }
  size_t expire(bool buckets_exist = true) {
    return groups_->expire(now_, [=](const model::TableBucket&) { return buckets_exist; }).size();
  }

  std::optional<GroupSet> groups_;
  GroupTime now_{1000ms, model::Timestamp(1'700'000'000'000)};
  int ids_ = 0;
};

TEST_F(GroupSetTest, AFirstRequestOnlyReservesAMemberId) {
  MemberJoin first = request();
  first.confirms_member_id = true;
  const JoinOutcome invited = join(first)->value();
  EXPECT_EQ(invited.error, Code::kMemberIdRequired);
  EXPECT_EQ(group().size(), 0u);
  EXPECT_EQ(join_error(request("unknown")), Code::kUnknownMemberId);
  pass(10s);
  EXPECT_EQ(join_error(request(invited.member_id)), Code::kUnknownMemberId);
  EXPECT_EQ(join_error(request(join(first)->value().member_id)), Code::kNone);
}

TEST_F(GroupSetTest, MembersThatStartTogetherShareOneGeneration) {
  limit({.initial_rebalance_delay = 3s});
  const Joining first = join(request());
  pass(2s);
  const Joining second = join(request());
  pass(2s);
  EXPECT_FALSE(first->has_value());
  pass(1s);
  EXPECT_EQ(first->value().generation, Generation(1));
  EXPECT_EQ(second->value().generation, Generation(1));
  EXPECT_EQ(first->value().members.size() + second->value().members.size(), 2u);
}

TEST_F(GroupSetTest, CommitsNeedTheCurrentGeneration) {
  EXPECT_EQ(commit({"nobody", std::nullopt, Generation(1)}), Code::kIllegalGeneration);
  const MemberClaim first = form(request());
  EXPECT_EQ(commit({}), Code::kUnknownMemberId);
  const Joining second = join(request());
  EXPECT_EQ(heartbeat(first), Code::kRebalanceInProgress);
  EXPECT_EQ(commit(first), Code::kNone);
  const Joining again = join(request(first.member_id));
  EXPECT_EQ(commit(first), Code::kIllegalGeneration);
  EXPECT_EQ(commit(claim(second)), Code::kRebalanceInProgress);
  sync({claim(again)});
  EXPECT_EQ(commit(claim(second)), Code::kNone);
}

TEST_F(GroupSetTest, ARebalanceRemovesAMemberThatOnlySendsHeartbeats) {
  const MemberClaim stuck = form(request());
  const Joining second = join(request());
  for (int i = 0; i < 12; ++i) {
    EXPECT_EQ(heartbeat(stuck), Code::kRebalanceInProgress);
    pass(5s);
  }
  EXPECT_EQ(heartbeat(stuck), Code::kUnknownMemberId);
  EXPECT_EQ(second->value().leader, second->value().member_id);
}

TEST_F(GroupSetTest, ALeaderThatNeverAssignsIsRemoved) {
  const MemberClaim leader = claim(join(request()));
  for (int i = 0; i < 12; ++i) {
    EXPECT_EQ(heartbeat(leader), Code::kNone);
    pass(5s);
  }
  EXPECT_EQ(group().state(), GroupState::kEmpty);
}

TEST_F(GroupSetTest, ARestartedStaticMemberKeepsItsAssignmentAndFencesTheOldProcess) {
  MemberClaim old = form(request("", "a"));
  old.instance_id = "a";
  const Joining restarted = join(request("", "a"));
  EXPECT_EQ(restarted->value().generation, old.generation);
  EXPECT_NE(restarted->value().leader, restarted->value().member_id);
  EXPECT_EQ(sync({claim(restarted)}).assignment, Buffer{7});
  EXPECT_EQ(heartbeat(old), Code::kFencedInstanceId);
  EXPECT_EQ(commit(old), Code::kFencedInstanceId);
  EXPECT_EQ(join_error(request(old.member_id, "a")), Code::kFencedInstanceId);

  MemberJoin newer = request("", "a");
  newer.can_skip_assignment = true;
  EXPECT_TRUE(join(newer)->value().skip_assignment);
  MemberJoin resubscribed = request("", "a");
  resubscribed.member.protocols[0].metadata = subscription_to({"clicks", "views"});
  EXPECT_EQ(join(resubscribed)->value().generation, old.generation.next());
  EXPECT_EQ(groups_->leave("g", {.instance_id = "a"}, now_), Code::kNone);
  EXPECT_EQ(group().state(), GroupState::kEmpty);
}

TEST_F(GroupSetTest, TheProtocolIsOneThatAllMembersSupport) {
  MemberJoin both = request();
  both.protocol_type = "connect";
  both.member.protocols = {{"sessioned", {1}}, {"default", {2}}};
  both.member.id = form(both).member_id;
  EXPECT_EQ(join_error(request()), Code::kInconsistentGroupProtocol);
  MemberJoin older = request();
  older.protocol_type = "connect";
  EXPECT_EQ(join_error(older), Code::kInconsistentGroupProtocol);
  older.member.protocols = {{"default", {3}}};
  join(older);
  const JoinOutcome leader = join(both)->value();
  EXPECT_EQ(leader.protocol, "default");
  ASSERT_EQ(leader.members.size(), 2u);
  EXPECT_EQ(leader.members[0].metadata, Buffer{2});
  EXPECT_EQ(subscribed_topics(group().membership()), std::nullopt);
}

TEST_F(GroupSetTest, RefusedJoinsLeaveNothingBehind) {
  MemberJoin hasty = request();
  hasty.member.session_timeout = 1s;
  EXPECT_EQ(join_error(hasty), Code::kInvalidSessionTimeout);
  EXPECT_EQ(join_error(request("", "\xff")), Code::kInvalidRequest);
  MemberJoin huge = request();
  huge.member.protocols[0].metadata.resize(kMaxMembershipBytes);
  EXPECT_EQ(join_error(huge), Code::kGroupMaxSizeReached);
  EXPECT_EQ(groups_->bytes(), 0u);
  EXPECT_FALSE(groups_->has_changes());
}

TEST_F(GroupSetTest, AFullSetKeepsServingWhatItHas) {
  limit({.initial_rebalance_delay = 0ms, .max_members = 1, .max_bytes = 4000});
  const MemberClaim member = form(request());
  EXPECT_EQ(join_error(request()), Code::kGroupMaxSizeReached);
  EXPECT_EQ(commit(member, 0, std::string(kMaxOffsetMetadataBytes + 1, 'x')), Code::kOffsetMetadataTooLarge);
  int32_t bucket = 0;
  while (commit(member, bucket) == Code::kNone) ++bucket;
  EXPECT_EQ(commit(member, bucket), Code::kInvalidCommitOffsetSize);
  EXPECT_LE(groups_->bytes(), 4000u);
  EXPECT_EQ(commit(member, 0), Code::kNone);
  EXPECT_EQ(join_error(request(member.member_id)), Code::kNone);
}

TEST_F(GroupSetTest, OffsetsExpireTogetherAfterTheLastMemberAndCommit) {
  limit({.initial_rebalance_delay = 0ms, .offset_retention = 8s});
  const MemberClaim member = form(request());
  ASSERT_EQ(commit(member), Code::kNone);
  pass(9s);
  EXPECT_EQ(expire(), 0u);
  EXPECT_EQ(groups_->remove("g"), Code::kNonEmptyGroup);
  pass(1s);  // The session ends.
  pass(7s);
  EXPECT_EQ(expire(), 0u);
  ASSERT_EQ(commit({}, 1), Code::kNone);
  pass(7s);
  EXPECT_EQ(expire(), 0u);
  EXPECT_EQ(groups_->find("g")->offsets.size(), 2u);
  EXPECT_EQ(expire(false), 0u);
  EXPECT_EQ(groups_->find("g")->offsets.size(), 1u);
  pass(1s);
  EXPECT_EQ(expire(), 1u);
  EXPECT_EQ(groups_->remove("g"), Code::kGroupIdNotFound);
  EXPECT_EQ(groups_->bytes(), 0u);
  for (const GroupRow& row : groups_->take_changes()) EXPECT_FALSE(row.offset || row.membership);
}

}  // namespace
}  // namespace strom::kafka
