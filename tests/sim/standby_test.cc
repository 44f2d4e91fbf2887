// Standby replicas of a primary-key table: their KV stores equal the replay of the changelog (INV-6),
// whatever happens to them before they lead.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "model/table_options.h"
#include "tests/sim/keyed_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using async::Crash;
using model::Offset;
using namespace std::chrono_literals;

void set_follower_links(KeyedCluster& site, int32_t leader, bool stalled) {
  async::SimFabric& fabric = site.world().fabric();
  for (const int32_t other : {(leader + 1) % 3, (leader + 2) % 3}) {
    const std::string from = fmt::format("server-{}", leader);
    const std::string to = fmt::format("server-{}", other);
    stalled ? fabric.stall(from, to) : fabric.release(from, to);
  }
}

// The changelog's start is deleted and the object store is down: a rebuild would be impossible.
TEST(StandbyReplica, LeadsWithoutSnapshotOrChangelog) {
  KeyedCluster site(1, {.segment_bytes = "2kb"});
  for (int snapshots = 0; snapshots < 4; ++snapshots) {
    site.write(40);
    site.world().run_for(2s);
  }
  const int32_t standby = site.standby();
  ASSERT_TRUE(
      site.eventually([&] { return site.is_standby_current() && site.view(standby).start > Offset(0); }));
  EXPECT_FALSE(site.view(3 - standby - site.leader()).standby);
  site.store().begin_outage();
  site.server(site.leader()).crash(Crash::kProcess);
  site.expect_rows();
  EXPECT_EQ(site.leader(), standby);
  site.write(5);

  // The next standby has to start from a snapshot, and does not hold up writes meanwhile.
  EXPECT_FALSE(site.is_standby_current());
  site.store().end_outage();
  ASSERT_TRUE(site.eventually([&] { return site.is_standby_current(); }, 2min));
  site.server(standby).crash(Crash::kProcess);
  site.expect_rows();
}

// One follower gets a row that the other lacks, so it is not committed, and is truncated after the failover.
TEST(StandbyReplica, AppliesNothingAboveTheHighWatermark) {
  KeyedCluster site(1);
  site.write(10);
  const int32_t leader = site.leader();
  const int32_t standby = site.standby();
  const int32_t other = 3 - leader - standby;
  const Offset committed = site.view(leader).watermark;
  site.world().fabric().cut(fmt::format("server-{}", leader), fmt::format("server-{}", other));
  ASSERT_TRUE(site.try_put(0, 1, 1).ok());
  site.world().run_for(2s);
  EXPECT_EQ(site.view(standby).standby, committed);

  ASSERT_TRUE(site.submit(coordinator::ElectLeaders{{{site.bucket(), model::ServerId(other)}}}).ok());
  site.world().fabric().heal(fmt::format("server-{}", leader), fmt::format("server-{}", other));
  site.write(10);
  ASSERT_TRUE(site.submit(coordinator::ElectLeaders{{{site.bucket(), model::ServerId(standby)}}}).ok());
  site.expect_rows();
}

// The store's keys cannot be rolled back, so it must go, also once the new log has grown past its offset.
TEST(StandbyReplica, ForgetsRowsThatAnUncleanElectionDiscards) {
  for (const bool keeps_running : {true, false}) {
    SCOPED_TRACE(keeps_running);
    KeyedCluster site(1);
    site.store().begin_outage();  // a snapshot would save the rows
    site.write(10);
    const int32_t leader = site.leader();
    const int32_t standby = site.standby();
    const int32_t behind = 3 - leader - standby;
    ASSERT_TRUE(site.eventually([&] { return site.view(behind).watermark == site.view(leader).watermark; }));
    ASSERT_TRUE(site.server(behind).stop().ok());
    const auto surviving = site.rows();
    site.write(20);
    ASSERT_TRUE(site.eventually([&] { return site.is_standby_current(); }));

    if (keeps_running) {
      const async::EventLoop* process = &site.server(standby).server().services().loop();
      site.server(standby).pause();
      site.cluster().metadata().expire_sessions(process);
    } else {
      ASSERT_TRUE(site.server(standby).stop().ok());
    }
    ASSERT_TRUE(site.server(leader).stop().ok());
    ASSERT_TRUE(site.server(behind).start().ok());
    const coordinator::ElectLeaders unclean{{{site.bucket(), model::ServerId(behind)}}, true};
    ASSERT_TRUE(site.eventually([&] { return site.submit(unclean).ok(); }));
    site.rows() = surviving;
    site.write(60);

    if (keeps_running) {
      site.server(standby).resume();
    } else {
      ASSERT_TRUE(site.server(standby).start().ok());
    }
    ASSERT_TRUE(site.server(leader).start().ok());
    for (const int32_t next : {standby, leader}) {
      ASSERT_TRUE(site.eventually([&] { return site.is_in_sync() && site.is_standby_current(); }));
      ASSERT_TRUE(site.submit(coordinator::ElectLeaders{{{site.bucket(), model::ServerId(next)}}}).ok());
      site.expect_rows();
    }
  }
}

TEST(StandbyReplica, FollowsTheTableOption) {
  KeyedCluster site(1);
  site.write(5);
  const int32_t standby = site.standby();
  for (const bool enabled : {true, false, true}) {
    coordinator::AlterTable alter{.path = site.path()};
    alter.set.set(model::kKvStandbyReplicaKey, enabled ? "true" : "false");
    ASSERT_TRUE(site.submit(std::move(alter)).ok());
    site.write(5);
    EXPECT_TRUE(site.eventually([&] { return site.view(standby).standby.has_value() == enabled; }));
  }
  site.server(site.leader()).crash(Crash::kProcess);
  site.expect_rows();
}

void disturb_keyed_cluster(KeyedCluster& site) {
  async::SimWorld& world = site.world();
  const int32_t leader = site.leader();
  const int32_t victim = world.chance(0.5) ? leader : site.standby();
  const uint64_t kind = world.random(0, 5);
  if (kind == 5) {
    // A wrong verdict: the server runs on, and only the coordinator finds its port closed.
    const std::string machine = fmt::format("server-{}", victim);
    const auto& crashed = site.cluster().coordinator().server().coordinator().state().crashed;
    site.feign_crash(victim);
    EXPECT_TRUE(site.eventually(
        [&] {
          site.write(1);
          return crashed.contains(model::ServerId(victim));
        },
        2min));
    site.write(static_cast<int>(world.random(1, 20)));
    world.fabric().admit("coordinator", machine);
    return;
  }
  if (kind == 0) {
    const model::ServerId next(static_cast<int32_t>(world.random(0, 2)));
    ASSERT_TRUE(site.submit(coordinator::ElectLeaders{{{site.bucket(), next}}}).ok());
    return;
  }
  if (kind == 1) {
    // The leader dies with a row that nobody else has.
    set_follower_links(site, leader, true);
    EXPECT_TRUE(site.eventually([&] { return site.try_put(0, 1, 1).ok(); }));
    site.server(leader).crash(Crash::kProcess);
    EXPECT_TRUE(site.eventually([&] { return site.leader() != leader; }));
    site.write(1);
    set_follower_links(site, leader, false);
    ASSERT_TRUE(site.server(leader).start().ok());
    return;
  }
  if (kind == 2) {
    ASSERT_TRUE(site.server(victim).stop().ok());
  } else {
    const async::EventLoop* process = &site.server(victim).server().services().loop();
    site.server(victim).kill(kind == 3 ? Crash::kProcess : Crash::kPowerLoss);
    if (kind == 4) site.cluster().metadata().expire_sessions(process);
    (void)site.server(victim).stop();
  }
  if (world.chance(0.5)) site.write(static_cast<int>(world.random(1, 40)));
  ASSERT_TRUE(site.server(victim).start().ok());
}

TEST(StandbyReplica, MatchesAModelThroughRandomFailovers) {
  for (const uint64_t seed : seeds(3, 100)) {
    SCOPED_TRACE(run_again(seed));
    KeyedCluster site(seed, {.shards = 1 + seed % 2, .segment_bytes = "2kb"});
    for (int round = 0; round < 12 && !HasFailure(); ++round) {
      site.write(static_cast<int>(site.world().random(1, 30)));
      site.world().run_for(
          std::chrono::milliseconds(site.world().random(0, 1) * site.world().random(0, 1500)));
      disturb_keyed_cluster(site);
      site.expect_rows();
      ASSERT_TRUE(site.eventually([&] { return site.is_in_sync(); }));
    }
    EXPECT_TRUE(site.eventually([&] { return site.is_standby_current(); }));
  }
}

}  // namespace
}  // namespace strom::sim
