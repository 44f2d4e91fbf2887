// Leaders that are confirmed or moved because of what the replicas report, on the simulator.
#include "coordinator/leader_monitor.h"

#include <random>

#include "base/contains.h"
#include "coordinator/coordinator_testing.h"

namespace strom::coordinator {
namespace {

using namespace std::chrono_literals;
using ReportedRole = ReplicaReport::Role;

class LeaderMonitorTest : public CoordinatorTest {
 protected:
  void SetUp() override {
    for (int32_t id = 0; id < 3; ++id)
      server_up(id, {.life = {model::Incarnation(1), model::Incarnation(1)}});
    one_ = start();
    const auto nothing_sealed = [](ServerId) {
      return async::ready<Result<LeaderMonitor::SealedEnds>>(LeaderMonitor::SealedEnds());
    };
    monitor_.emplace(loop(), *one_.coordinator, control_, LeaderMonitor::Config{5min, nothing_sealed});
    monitor_->start();
  }
  void TearDown() override {
    std::optional<bool> ended;
    scope_.spawn(keep_end(monitor_->stop(), &ended));
    ASSERT_TRUE(world_.run_until([&] { return ended.has_value(); }, 1min));
    stop(one_);
  }

  const BucketState& now(int64_t table = 0) {
    return *one_.coordinator->state().find_bucket(bucket(table))->bucket;
  }
  void create_with_slow_servers() {
    control_.slow = {ServerId(0), ServerId(1), ServerId(2)};
    run(one_.coordinator->submit(table("a", 3))).value();
    ASSERT_EQ(one_.coordinator->health().status(), HealthStatus::kRed);
  }

  Instance one_;
  std::optional<LeaderMonitor> monitor_;
};

TEST_F(LeaderMonitorTest, ANewerBucketEpochConfirmsTheLeader) {
  for (int32_t id = 0; id < 3; ++id) control_.ahead.insert({ServerId(id), bucket(0)});
  run(one_.coordinator->submit(table("a", 3))).value();
  EXPECT_EQ(one_.coordinator->health().status(), HealthStatus::kGreen);
}

TEST_F(LeaderMonitorTest, AnIsrChangeConfirmsTheLeader) {
  create_with_slow_servers();
  const ServerId leader = now().leadership.leader;
  run(one_.coordinator->ask(AdjustIsr{leader, {{.bucket = bucket(0), .isr = {{leader}}}}})).value();
  EXPECT_EQ(one_.coordinator->health().status(), HealthStatus::kYellow);
}

TEST_F(LeaderMonitorTest, AReportConfirmsTheLeaderWhileItsNoticeIsUnanswered) {
  create_with_slow_servers();
  ReplicaReport& report = control_.reports[now().leadership.leader][bucket(0)];
  report = {.role = ReportedRole::kLeader, .epoch = LeaderEpoch(-1)};
  world_.run_for(3s);
  EXPECT_EQ(one_.coordinator->health().status(), HealthStatus::kRed);
  report.epoch = now().leadership.leader_epoch;
  world_.run_for(3s);
  EXPECT_EQ(one_.coordinator->health().status(), HealthStatus::kGreen);
}

TEST_F(LeaderMonitorTest, LeadershipReturnsAfterTheDelayUnlessTheServerIsTagged) {
  run(one_.coordinator->submit(table("a", 3))).value();
  const ServerId preferred = now().replicas[0];
  run(one_.coordinator->submit(ElectLeaders{{{bucket(0), now().replicas[1]}}})).value();
  control_.reports[preferred][bucket(0)] = {.role = ReportedRole::kFollower,
                                            .epoch = now().leadership.leader_epoch,
                                            .store = StoreReadiness::kWarm};
  TagServers tag{{preferred}, {}, model::ServerTag::kTemporaryOffline};
  run(one_.coordinator->submit(tag)).value();
  world_.run_for(10min);
  tag.remove = true;
  run(one_.coordinator->submit(tag)).value();
  world_.run_for(4min);
  EXPECT_NE(now().leadership.leader, preferred);
  world_.run_for(2min);
  EXPECT_EQ(now().leadership.leader, preferred);
  EXPECT_EQ(now().leadership.isr.size(), 3U);
}

TEST_F(LeaderMonitorTest, AMoveIsSkippedIfTheBucketHasChanged) {
  run(one_.coordinator->submit(table("a", 3))).value();
  const MoveLeaders stale{{{bucket(0), {MoveLeaders::Kind::kComplete, now().replicas[2], BucketEpoch(0)}}}};
  run(one_.coordinator->submit(ElectLeaders{{{bucket(0), now().replicas[1]}}})).value();
  run(one_.coordinator->submit(stale)).value();
  EXPECT_EQ(now().leadership.leader, now().replicas[1]);
}

TEST_F(LeaderMonitorTest, ATableGetsAReplicaOnAnAbsentServerWhileTheMinimumIsrIsMet) {
  run(one_.coordinator->submit(
          AlterClusterConfigs{{{.key = "log.replica.min-in-sync-replicas-number", .value = "2"}}}))
      .value();
  server_down(1);
  EXPECT_EQ(run(one_.coordinator->submit(table("a", 4))).code(), ErrorCode::kInvalidReplicationFactor);
  run(one_.coordinator->submit(table("a", 3))).value();
  EXPECT_TRUE(contains(now().replicas, ServerId(1)));
  EXPECT_EQ(now().leadership.isr.size(), 2U);
  run(one_.coordinator->submit(table("b", 2))).value();
  EXPECT_FALSE(contains(now(1).replicas, ServerId(1)));
  server_down(2);
  EXPECT_EQ(run(one_.coordinator->submit(table("c", 3))).code(), ErrorCode::kInvalidReplicationFactor);
}

// Server 0 is the last ISR member. Server 1 may lead only if each link of the proof holds.
TEST(CompleteReplica, NeedsEveryLinkOfTheProof) {
  std::mt19937 random(1);
  for (int round = 0; round < 2000; ++round) {
    const auto mostly = [&random] { return random() % 5 != 0; };
    const bool nominal = mostly(), refused = mostly(), sealed = mostly(), counted = mostly();
    const bool current = mostly(), trusted = mostly(), reaches = mostly();
    const BucketState bucket{{ServerId(0), ServerId(1), ServerId(2)},
                             {.leader = nominal ? ServerId(counted ? 0 : 2) : model::kNoServer,
                              .leader_epoch = LeaderEpoch(7),
                              .isr = {ServerId(counted ? 0 : 2)},
                              .unclean = {ServerId(0)}}};
    BucketReports reports;
    reports[ServerId(0)] = {.role = ReportedRole::kOffline, .epoch = LeaderEpoch(refused ? 7 : 6)};
    if (sealed) reports[ServerId(0)].sealed_end = model::Offset(200);
    reports[ServerId(1)] = {.role = ReportedRole::kFollower,
                            .epoch = LeaderEpoch(current ? 7 : 6),
                            .log_end = model::Offset(300)};
    const int64_t other_end = round % 2 == 0 ? 199 : 201;
    if (trusted) reports[ServerId(1)].committed = model::Offset(reaches ? 200 : other_end);
    const bool proven = (!nominal || refused) && sealed && counted && current && trusted && reaches;
    ASSERT_EQ(complete_replica(bucket, reports), proven ? ServerId(1) : model::kNoServer) << round;
  }
}

}  // namespace
}  // namespace strom::coordinator
