// Leaders and coordinators that keep their sessions but make no progress yield to healthy ones.
// See docs/decisions/0085-stalled-servers.md. Times are virtual, and StallCluster checks the rows of each
// test.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "tests/sim/seeds.h"
#include "tests/sim/stalls/stall_cluster.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;
using async::Instant;

constexpr std::chrono::seconds kTestedTimeout = StallSettings().timeout;
constexpr std::chrono::seconds kResumeLimit = kTestedTimeout + 5s;

bool is_default_run() { return seeds(0, 1).empty(); }

// Every five seeds cover all faults, each time with other settings.
StallFault fault_of(uint64_t seed) { return kStallFaults[(seed + (seed - 1) / 5) % kStallFaults.size()]; }

// On host 0, two of the faults also stall the coordinator, which has its own tests.
int32_t stall_victim(StallFault fault, uint64_t seed) {
  const bool spares_host_0 = fault == StallFault::kNoStore || fault == StallFault::kCoordinatorLink;
  return static_cast<int32_t>(spares_host_0 ? 1 + seed % 2 : seed % 3);
}

const StallCluster::Buckets& affected(const StallCluster& cluster, StallFault fault) {
  return fault == StallFault::kNoStore ? cluster.diskless : cluster.all;
}

void set_shared_fault(StallCluster& cluster, int32_t host, StallFault fault, bool active) {
  if (fault != StallFault::kCoordinatorLink) return cluster.set_fault(host, fault, active);
  for (const char* coordinator : {"coordinator", "standby"})
    set_link_down(cluster.world, machines_of_host(host).front(), coordinator, active);
}

bool leaders_stay(StallCluster& cluster, async::Duration time) {
  const auto before = cluster.leaders(cluster.all);
  return !cluster.eventually(
      [&] {
        return cluster.leaders(cluster.all) != before ||
               cluster.servers.leading_coordinator() != "coordinator";
      },
      time);
}

void check_failover(uint64_t seed, int32_t min_in_sync) {
  const StallFault fault = fault_of(seed);
  const int32_t victim = stall_victim(fault, seed + static_cast<uint64_t>(min_in_sync));
  SCOPED_TRACE(fmt::format("server {}, minimum ISR {}; {}", victim, min_in_sync, run_again(seed)));
  StallCluster cluster(seed, {.min_in_sync = min_in_sync});
  const auto replicated_leaders = cluster.leaders(cluster.replicated);
  const Instant begin = cluster.world.now();
  cluster.set_fault(victim, fault, true);
  EXPECT_TRUE(leaders_stay(cluster, kTestedTimeout - 3s));
  ASSERT_EQ(cluster.blocked_writers(begin, kResumeLimit), "") << cluster.health();
  cluster.world.run_for(std::max<async::Duration>(0s, begin + kResumeLimit - cluster.world.now()));
  EXPECT_FALSE(cluster.leads_any(victim, affected(cluster, fault)));
  EXPECT_EQ(cluster.misleading_servers(), std::vector<int32_t>());
  EXPECT_TRUE(cluster.reports_stall()) << cluster.health();
  if (fault == StallFault::kNoStore) EXPECT_EQ(cluster.leaders(cluster.replicated), replicated_leaders);
  if (fault == StallFault::kCoordinatorLink) EXPECT_FALSE(cluster.readiness(victim).ok());
  EXPECT_TRUE(leaders_stay(cluster, kTestedTimeout));
  EXPECT_EQ(cluster.blocked_writers(cluster.world.now(), 3s), "") << "while the fault lasts";
}

TEST(StalledServer, WritesResumeWithinTheTimeoutAndFiveSeconds) {
  for (const uint64_t seed : seeds(5, 100)) {
    for (const int32_t min_in_sync : {1, 2}) {
      if (is_default_run() && (seed % 2 == 0) != (min_in_sync == 2)) continue;
      if (!HasFailure()) check_failover(seed, min_in_sync);
    }
  }
}

// The fault begins and ends on one host after the other.
TEST(StalledServer, ASharedFaultMovesNoLeader) {
  for (const uint64_t seed : seeds(2, 75)) {
    const StallFault fault = fault_of(seed);
    SCOPED_TRACE(run_again(seed));
    StallCluster cluster(seed, {.min_in_sync = seed % 4 < 2 ? 2 : 1, .write_interval = 1s});
    for (const bool active : {true, false}) {
      for (int32_t host = 0; host < StallCluster::kHosts; ++host) {
        set_shared_fault(cluster, (host + stall_victim(fault, seed)) % StallCluster::kHosts, fault, active);
        EXPECT_TRUE(leaders_stay(cluster, Millis(cluster.world.random(0, 1500)))) << cluster.health();
      }
      EXPECT_TRUE(leaders_stay(cluster, active ? 3 * kTestedTimeout : kResumeLimit)) << cluster.health();
    }
    if (HasFailure()) break;
  }
}

TEST(StalledServer, ShortFaultsMoveNoLeader) {
  for (const uint64_t seed : seeds(1, 25)) {
    const StallFault fault = fault_of(seed);
    SCOPED_TRACE(run_again(seed));
    StallCluster cluster(seed, {.write_interval = 1s});
    for (int step = 0; step < 6; ++step) {
      cluster.set_fault(stall_victim(fault, seed), fault, step % 2 == 0);
      ASSERT_TRUE(leaders_stay(cluster, kTestedTimeout / 2)) << cluster.health();
    }
  }
}

TEST(StalledServer, EachRelapseDoublesTheTimeUntilItLeadsAgain) {
  for (const uint64_t seed : seeds(1, 10)) {
    const StallFault fault = fault_of(seed);
    SCOPED_TRACE(run_again(seed));
    StallCluster cluster(seed, {.write_interval = 4s});
    const int32_t victim = stall_victim(fault, seed);
    const auto leads = [&] { return cluster.leads_any(victim, affected(cluster, fault)); };
    for (auto backoff = 1min; backoff <= (seed <= 5 ? 2min : 8min); backoff *= 2) {
      SCOPED_TRACE(fmt::format("backoff of {} min", backoff.count()));
      cluster.set_fault(victim, fault, true);
      ASSERT_TRUE(cluster.eventually(std::not_fn(leads), 2 * kResumeLimit)) << cluster.health();
      cluster.set_fault(victim, fault, false);
      ASSERT_FALSE(cluster.eventually(leads, backoff - 5s));
      EXPECT_TRUE(cluster.reports_stall());
      ASSERT_TRUE(cluster.eventually(leads, 40s)) << cluster.health();
      EXPECT_FALSE(cluster.reports_stall());
    }
  }
}

TEST(StallLimits, ATimeoutOfZeroMovesNothing) {
  StallCluster cluster(1, {.timeout = 0s, .write_interval = 2s});
  const auto before = cluster.leaders(cluster.all);
  cluster.set_fault(2, StallFault::kHangingDisk, true);
  EXPECT_NE(cluster.blocked_writers(cluster.world.now(), 70s), "");
  EXPECT_EQ(cluster.leaders(cluster.all), before);
}

TEST(StallLimits, BucketsStayWithoutEnoughHealthyReplicas) {
  StallCluster cluster(1, {.min_in_sync = 3, .write_interval = 2s});
  const auto before = cluster.leaders(cluster.replicated);
  cluster.set_fault(2, StallFault::kFullDisk, true);
  cluster.world.run_for(2 * kResumeLimit);
  EXPECT_EQ(cluster.leaders(cluster.replicated), before);
  EXPECT_FALSE(cluster.leads_any(2, cluster.diskless));
}

// Verdicts are not stored, so the next coordinator must not hand the buckets back.
TEST(StallLimits, WritesContinueUnderTheNextCoordinator) {
  for (const uint64_t seed : seeds(1, 15)) {
    SCOPED_TRACE(run_again(seed));
    StallCluster cluster(seed);
    cluster.set_fault(2, kStallFaults[seed % 2], true);
    ASSERT_EQ(cluster.blocked_writers(cluster.world.now(), kResumeLimit), "");
    ASSERT_TRUE(cluster.servers.coordinator().stop().ok());
    for (int check = 0; check < 10; ++check) ASSERT_EQ(cluster.blocked_writers(cluster.world.now(), 3s), "");
  }
}

// The tablet server beside the coordinator keeps running, is stopped, or crashes.
TEST(StalledCoordinator, ResignsWithoutTheObjectStore) {
  for (const uint64_t seed : seeds(1, 30)) {
    SCOPED_TRACE(run_again(seed));
    StallCluster cluster(seed, {.min_in_sync = seed % 4 < 2 ? 2 : 1});
    SimServer& neighbor = cluster.servers.tablet_server(0);
    const Instant begin = cluster.world.now();
    cluster.set_fault(0, StallFault::kNoStore, true);
    if (seed % 3 == 1) (void)neighbor.stop();
    if (seed % 3 == 2) neighbor.crash(async::Crash::kProcess);
    EXPECT_EQ(cluster.blocked_writers(begin, 2 * kResumeLimit), "") << cluster.health();
    EXPECT_EQ(cluster.servers.leading_coordinator(), "standby");
    cluster.set_fault(0, StallFault::kNoStore, false);
    if (!neighbor.running()) EXPECT_TRUE(neighbor.start().ok());
    if (HasFailure()) break;
  }
}

TEST(StalledCoordinator, ResignsWithoutMostTabletServers) {
  for (const uint64_t seed : seeds(1, 30)) {
    SCOPED_TRACE(run_again(seed));
    StallCluster cluster(seed, {.min_in_sync = seed % 4 < 2 ? 2 : 1});
    cluster.set_fault(0, StallFault::kCoordinatorLink, true);
    ASSERT_EQ(cluster.blocked_writers(cluster.world.now(), 2 * kResumeLimit), "") << cluster.health();
    EXPECT_TRUE(
        cluster.eventually([&] { return cluster.servers.leading_coordinator() == "standby"; }, kResumeLimit));
  }
}

TEST(StalledCoordinator, IsNoSuccessorForFiveMinutesAfterItResigned) {
  StallCluster cluster(1, {.write_interval = 5s});
  const auto is_back = [&] { return cluster.servers.leading_coordinator() == "coordinator"; };
  cluster.set_fault(0, StallFault::kNoStore, true);
  ASSERT_TRUE(cluster.eventually(std::not_fn(is_back), 2 * kResumeLimit));
  cluster.set_fault(0, StallFault::kNoStore, false);
  cluster.set_fault(1, StallFault::kNoStore, true);
  EXPECT_FALSE(cluster.eventually(is_back, 5min - 15s));
  EXPECT_TRUE(cluster.eventually(is_back, 1min));
}

TEST(StalledCoordinator, DoesNotKeepADroppedServerReady) {
  for (const uint64_t seed : seeds(1, 10)) {
    SCOPED_TRACE(run_again(seed));
    StallCluster cluster(seed);
    async::SimFabric& fabric = cluster.world.fabric();
    cluster.set_fault(0, StallFault::kCoordinatorLink, true);
    for (const std::string& machine : machines_of_host(0))
      fabric.cut(machine, metastore::SimMetastoreService::kMachine);
    EXPECT_EQ(cluster.blocked_writers(cluster.world.now(), 2 * kResumeLimit), "");
    EXPECT_EQ(cluster.servers.leading_coordinator(), "standby");
    EXPECT_TRUE(cluster.eventually([&] { return !cluster.readiness(0).ok(); }, 5s));
    EXPECT_TRUE(cluster.readiness(1).ok() && cluster.readiness(2).ok());
    cluster.set_fault(0, StallFault::kCoordinatorLink, false);
    for (const std::string& machine : machines_of_host(0))
      fabric.heal(machine, metastore::SimMetastoreService::kMachine);
    ASSERT_TRUE(cluster.eventually([&] { return cluster.readiness(0).ok(); }, 1min));
  }
}

}  // namespace
}  // namespace strom::sim
