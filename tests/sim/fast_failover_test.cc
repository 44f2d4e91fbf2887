// Failover on refused connections. No session expires in these tests; times are virtual.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "base/contains.h"
#include "tests/sim/keyed_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using async::Crash;
using model::ServerId;
using namespace std::chrono_literals;

std::string tablet_machine(int32_t id) { return fmt::format("server-{}", id); }

bool is_considered_crashed(KeyedCluster& site, int32_t id) {
  return site.cluster().coordinator().server().coordinator().state().crashed.contains(ServerId(id));
}

TEST(FastFailover, WritesResumeWithinASecondOfAnyCrash) {
  for (const uint64_t seed : seeds(4, 40)) {
    SCOPED_TRACE(run_again(seed));
    KeyedCluster site(seed, {.min_in_sync = 1 + static_cast<int32_t>(seed % 2)});
    for (const bool of_leader : {true, false, true}) {
      site.write(5);
      const int32_t victim = of_leader ? site.leader() : site.standby();
      const async::Instant crashed = site.world().now();
      site.server(victim).kill(Crash::kProcess);
      site.write(1);
      EXPECT_LT(site.world().now() - crashed, 1s);
      EXPECT_TRUE(site.is_registered(victim));
      site.expect_rows();
      (void)site.server(victim).stop();
      ASSERT_TRUE(site.server(victim).start().ok());
      ASSERT_TRUE(site.eventually([&] { return site.is_in_sync(); }, 3s));
    }
  }
}

TEST(FastFailover, SurvivesTheCrashOfCoordinatorAndLeaderTogether) {
  KeyedCluster site(1);
  site.write(5);
  const async::Instant crashed = site.world().now();
  SimServer& leader = site.server(site.leader());
  site.cluster().coordinator().kill(Crash::kProcess);
  leader.kill(Crash::kProcess);
  site.write(1);
  EXPECT_LT(site.world().now() - crashed, 1500ms);
  EXPECT_EQ(site.cluster().leading_coordinator(), "standby");
  site.expect_rows();
  for (SimServer* killed : {&leader, &site.cluster().coordinator()}) (void)killed->stop();
}

// Its port accepts connections again before the standby has come to a verdict.
TEST(FastFailover, ARestartedCoordinatorEvictsItsPredecessor) {
  KeyedCluster site(1);
  ASSERT_TRUE(site.cluster().standby().stop().ok());
  SimServer& coordinator = site.cluster().coordinator();
  coordinator.crash(Crash::kProcess);
  ASSERT_TRUE(coordinator.start().ok());
  EXPECT_TRUE(site.eventually([&] { return coordinator.server().leads(); }, 1s));
}

TEST(FastFailover, SilenceIsNoCrash) {
  KeyedCluster site(1);
  site.write(1);
  const model::LeaderAndIsr before = site.state();
  for (SimServer* paused : {&site.server(site.leader()), &site.cluster().coordinator()}) {
    paused->pause();
    site.world().run_for(20s);
    paused->resume();
  }
  site.write(1);
  EXPECT_EQ(site.state().leader_epoch, before.leader_epoch);
  EXPECT_EQ(site.cluster().leading_coordinator(), "coordinator");
}

TEST(FastFailover, CanBeTurnedOff) {
  KeyedCluster site(1, {.fast_failover = false});
  const int32_t leader = site.leader();
  site.server(leader).crash(Crash::kProcess);
  site.world().run_for(10s);
  EXPECT_EQ(site.leader(), leader);
  site.cluster().coordinator().crash(Crash::kProcess);
  site.world().run_for(10s);
  EXPECT_FALSE(site.cluster().standby().server().leads());
}

// Clients keep finding the leader, and new tables avoid its server.
TEST(FastFailover, ALeaderWithoutASuccessorStays) {
  KeyedCluster site(1, {}, 1);
  const model::LeaderAndIsr before = site.state();
  const int32_t leader = site.leader();
  site.feign_crash(leader);
  ASSERT_TRUE(site.eventually([&] { return is_considered_crashed(site, leader); }));
  site.write(3);
  EXPECT_EQ(site.state(), before);
  EXPECT_TRUE(site.server((leader + 1) % 3).server().services().metadata().servers().contains(before.leader));

  const async::Instant asked = site.world().now();
  ASSERT_TRUE(run(site.world(), site.admin().loop(), site.admin().create_table({"db", "t"}, 6, false)).ok());
  EXPECT_LT(site.world().now() - asked, 1s);
  const auto& state = site.cluster().coordinator().server().coordinator().state();
  for (const auto& [id, bucket] : state.tables.at({"db", "t"}).buckets)
    EXPECT_FALSE(contains(bucket.replicas, before.leader));
}

// The followers have lost power, which nobody can tell yet, when the leader's process crashes.
TEST(FastFailover, AVerdictDoesNotDiscardTheOnlyIntactReplica) {
  KeyedCluster site(1, {.flush_interval = "1 h"});
  site.write(10);
  const int32_t leader = site.leader();
  const std::vector<int32_t> followers{(leader + 1) % 3, (leader + 2) % 3};
  for (const int32_t id : followers) {
    site.world().fabric().stall(tablet_machine(id), "coordinator");
    site.server(id).crash(Crash::kPowerLoss);
  }
  site.server(leader).crash(Crash::kProcess);
  ASSERT_TRUE(site.eventually([&] { return site.leader() != leader; }));
  for (const int32_t id : followers) site.world().fabric().release(tablet_machine(id), "coordinator");
  ASSERT_TRUE(site.server(leader).start().ok());
  site.expect_rows();
  EXPECT_EQ(site.leader(), leader);
  EXPECT_EQ(site.state().loss_epoch, model::LeaderAndIsr().loss_epoch);
}

TEST(FastFailover, WrongVerdictsHealAndBackOff) {
  KeyedCluster site(1);
  site.write(3);
  const int32_t victim = site.leader();
  async::SimFabric& fabric = site.world().fabric();
  for (const async::Duration patience : {0s, 2s, 4s}) {
    const async::Instant began = site.world().now();
    site.feign_crash(victim);
    ASSERT_TRUE(site.eventually([&] { return is_considered_crashed(site, victim); }));
    EXPECT_GE(site.world().now() - began, patience);
    EXPECT_LT(site.world().now() - began, patience + 1s);
    site.write(3);
    EXPECT_FALSE(contains(site.state().isr, ServerId(victim)));
    fabric.admit("coordinator", tablet_machine(victim));
    ASSERT_TRUE(site.eventually([&] { return site.is_in_sync(); }));
  }
  site.expect_rows();
}

// Listeners that refuse only new connections must not shrink the ISR, let alone below its minimum.
TEST(FastFailover, AServerThatStillRespondsIsNotCrashed) {
  KeyedCluster site(1, {.min_in_sync = 2});
  site.write(3);
  const model::LeaderAndIsr before = site.state();
  for (int32_t id = 0; id < 3; ++id) site.world().fabric().refuse("coordinator", tablet_machine(id));
  site.world().run_for(8s);
  site.write(3);
  EXPECT_EQ(site.state(), before);
  site.server(before.leader.value).crash(Crash::kProcess);
  EXPECT_TRUE(site.eventually([&] { return site.leader() != before.leader.value; }, 1s));
}

TEST(FastFailover, CoordinatorsThatRefuseEachOtherBackOff) {
  KeyedCluster site(1);
  SimServer& first = site.cluster().coordinator();
  SimServer& second = site.cluster().standby();
  site.world().fabric().refuse("standby", "coordinator");
  ASSERT_TRUE(site.eventually([&] { return second.server().leads() && !first.server().leads(); }, 1s));

  site.world().fabric().refuse("coordinator", "standby");
  site.world().run_for(40s);
  ASSERT_TRUE(site.eventually([&] { return first.server().leads() != second.server().leads(); }));
  const auto epoch = (first.server().leads() ? first : second).server().coordinator().state().epoch;
  EXPECT_GT(epoch.value, 2);
  EXPECT_LT(epoch.value, 12);
  site.write(3);
}

}  // namespace
}  // namespace strom::sim
