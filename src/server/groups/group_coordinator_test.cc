// Runs a group coordinator on a real replica in the simulator: what it releases when, and what the next
// coordinator finds.
#include "server/groups/group_coordinator.h"

#include <gtest/gtest.h>

#include "model/group_table.h"
#include "replica/replica_testing.h"
#include "server/groups/replica_store.h"

namespace strom::server {
namespace {

using namespace std::chrono_literals;

class GroupCoordinatorTest : public ::testing::Test {
 protected:
  using Outcome = std::shared_ptr<std::optional<Status>>;
  static constexpr model::TableBucket kGroups{model::TableId(10), std::nullopt, model::BucketId(0)};
  static constexpr model::TableBucket kRead{model::TableId(7), std::nullopt, model::BucketId(0)};

  void SetUp() override { lead(0, {0}); }
  void TearDown() override { stop(); }

  // Gives the replica its role, and starts a coordinator if there is none.
  void lead(int32_t epoch, std::vector<int32_t> isr, int32_t leader = 0) {
    const model::TableDescriptor table = model::group_table_descriptor(1);
    const auto registration = model::TableRegistration::make(kGroups.table, table, "remote", {}).value();
    site_.tables->tables[kGroups.table] = std::make_shared<const model::TableInfo>(
        model::make_table_info(model::group_table_path(), registration, {model::SchemaId(1), table.schema})
            .value());
    auto order =
        replica::testing::ReplicaSite::order(kGroups, epoch, std::move(isr), leader, ++bucket_epoch_);
    order.path.path = model::group_table_path();
    ASSERT_EQ(site_.lead(std::move(order)), ErrorCode::kNone);
    if (coordinator_) return;
    scope_.emplace(site_.site.loop());
    coordinator_.emplace(*scope_, site_.site.world.clock(), kGroups.bucket,
                         make_replica_store(site_.find(kGroups), [](const auto&) { return true; }),
                         kafka::GroupLimits{.offset_retention = 1h});
    on_loop([this] { scope_->spawn(coordinator_->run()); });
  }
  void stop() {
    on_loop([this] { scope_->request_stop(); });
    ASSERT_TRUE(site_.site.world.run_until([this] { return scope_->running() == 0; }, 1min));
    coordinator_.reset();
    scope_.reset();
  }
  void restart(int32_t epoch) {
    stop();
    site_.crash(async::Crash::kProcess);
    lead(epoch, {0});
  }
  void on_loop(std::function<void()> work) {
    bool done = false;
    site_.site.loop().post([&] { work(), done = true; });
    site_.site.world.run_until([&] { return done; }, 1s);
  }

  Outcome submit(decltype(GroupRequest::operation) operation,
                 GroupConsistency consistency = GroupConsistency::kConfirmed) {
    const auto outcome = std::make_shared<std::optional<Status>>();
    on_loop([&] {
      coordinator_->submit(
          {consistency, std::move(operation), [outcome](const Status& status) { *outcome = status; }});
    });
    return outcome;
  }
  ErrorCode await(const Outcome& outcome) {
    site_.site.world.run_until([&] { return outcome->has_value(); }, 1min);
    return outcome->value().code();
  }
  ErrorCode inspect(const std::function<void(kafka::GroupSet&, kafka::GroupTime)>& look,
                    GroupConsistency consistency = GroupConsistency::kConfirmed) {
    return await(
        submit([look](auto& groups, auto now, auto finish) { look(groups, now), finish(); }, consistency));
  }
  Outcome commit(int64_t offset, const std::string& group = "g") {
    return submit([=](kafka::GroupSet& groups, kafka::GroupTime now, GroupRequest::Finish finish) {
      EXPECT_EQ(groups.commit(group, {}, {{kRead, {model::Offset(offset)}}}, now), kafka::Code::kNone);
      finish();
    });
  }
  // Returns -1 if the group does not exist, and nothing after an error.
  std::optional<int64_t> committed() {
    int64_t offset = -1;
    const ErrorCode code = inspect([&](kafka::GroupSet& groups, kafka::GroupTime) {
      if (const auto* entry = groups.find("g")) offset = entry->offsets.at(kRead).offset.value;
    });
    return code == ErrorCode::kNone ? std::optional(offset) : std::nullopt;
  }
  Outcome join(kafka::MemberClaim& member) {
    return submit([&member](kafka::GroupSet& groups, kafka::GroupTime now, GroupRequest::Finish finish) {
      groups.join("g",
                  {.member = {.session_timeout = 10s, .protocols = {{"range", {1}}}},
                   .protocol_type = "consumer",
                   .confirms_member_id = false},
                  now, [&member, finish = std::move(finish)](const kafka::JoinOutcome& outcome) mutable {
                    member = {outcome.member_id, std::nullopt, outcome.generation};
                    finish();
                  });
    });
  }
  kafka::Code heartbeat(const kafka::MemberClaim& member) {
    kafka::Code code = kafka::Code::kCoordinatorNotAvailable;
    inspect([&](auto& groups, auto now) { code = groups.heartbeat("g", member, now); },
            GroupConsistency::kImmediate);
    return code;
  }

  replica::testing::ReplicaSite site_;
  int32_t bucket_epoch_ = 0;
  std::optional<async::TaskScope> scope_;
  std::optional<GroupCoordinator> coordinator_;
};

TEST_F(GroupCoordinatorTest, OffsetsAndMembersSurviveACrash) {
  commit(4);
  ASSERT_EQ(await(commit(5)), ErrorCode::kNone);
  kafka::MemberClaim member;
  ASSERT_EQ(await(join(member)), ErrorCode::kNone);
  restart(1);
  EXPECT_EQ(committed(), 5);
  EXPECT_EQ(heartbeat(member), kafka::Code::kNone);
  site_.site.world.run_for(11s);
  restart(2);
  EXPECT_EQ(heartbeat(member), kafka::Code::kUnknownMemberId);
  site_.site.world.run_for(62min);
  restart(3);
  EXPECT_EQ(committed(), -1);
}

// The follower is silent, as it would be if it had become the leader.
TEST_F(GroupCoordinatorTest, NothingIsConfirmedWithoutTheReplicas) {
  ASSERT_EQ(await(commit(5)), ErrorCode::kNone);
  lead(0, {0, 1});
  EXPECT_EQ(committed(), std::nullopt);
  lead(0, {0});
  site_.site.world.run_for(1s);
  lead(0, {0, 1});
  EXPECT_EQ(await(commit(6)), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(committed(), std::nullopt);
  EXPECT_EQ(heartbeat({"nobody"}), kafka::Code::kUnknownMemberId);
  lead(0, {0});
  site_.site.world.run_for(1s);
  EXPECT_EQ(committed(), 6);
  ASSERT_EQ(await(commit(7)), ErrorCode::kNone);
  restart(1);
  EXPECT_EQ(committed(), 7);
}

TEST_F(GroupCoordinatorTest, ANewLeaderServesNothingBeforeItHasCaughtUp) {
  ASSERT_EQ(await(commit(5)), ErrorCode::kNone);
  lead(0, {0, 1});
  EXPECT_EQ(await(commit(6)), ErrorCode::kRequestTimeOut);
  stop();
  lead(1, {0, 1});
  EXPECT_EQ(heartbeat({"nobody"}), kafka::Code::kCoordinatorNotAvailable);
  stop();
  lead(1, {0});
  EXPECT_EQ(committed(), 6);
}

TEST_F(GroupCoordinatorTest, TheEndOfTheEpochReleasesWaitingJoins) {
  ASSERT_EQ(committed(), -1);
  kafka::MemberClaim member;
  const Outcome joining = join(member);
  const std::weak_ptr<replica::Replica> led = site_.find(kGroups);
  lead(1, {0, 1}, 1);
  EXPECT_EQ(await(joining), ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(await(commit(5)), ErrorCode::kNotLeaderOrFollower);
  EXPECT_TRUE(site_.site.world.run_until([this] { return coordinator_->is_finished(); }, 1min));
  const auto holders = led.use_count();
  coordinator_.reset();
  EXPECT_EQ(led.use_count(), holders) << "a finished coordinator holds its replica";
}

TEST_F(GroupCoordinatorTest, AThousandGroupsAreSmall) {
  const auto fill = [](kafka::GroupSet& groups, kafka::GroupTime now) {
    std::vector<kafka::OffsetUpdate> updates;
    updates.reserve(12);
    for (int32_t bucket = 0; bucket < 12; ++bucket)
      updates.push_back({{kRead.table, std::nullopt, model::BucketId(bucket)}, {model::Offset(bucket)}});
    for (int group = 0; group < 1000; ++group)
      ASSERT_EQ(groups.commit(fmt::format("application-{}", group), {}, updates, now), kafka::Code::kNone);
  };
  ASSERT_EQ(inspect(fill), ErrorCode::kNone);
  restart(1);
  const auto check = [](kafka::GroupSet& groups, kafka::GroupTime) {
    EXPECT_EQ(groups.entries().size(), 1000u);
    for (const auto& [id, entry] : groups.entries()) EXPECT_EQ(entry.offsets.size(), 12u);
    EXPECT_LT(groups.bytes(), 5u << 20);
  };
  EXPECT_EQ(inspect(check), ErrorCode::kNone);
}

}  // namespace
}  // namespace strom::server
