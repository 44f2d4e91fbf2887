// A cluster returns to serving, and to its preferred leaders, without an operator and without losing a row.
// docs/decisions/0049-self-healing.md. Times are virtual.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "base/contains.h"
#include "model/table_options.h"
#include "tests/sim/keyed_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using async::Crash;
using model::Offset;
using model::ServerId;
using namespace std::chrono_literals;

coordinator::Coordinator& active_coordinator(KeyedCluster& site) {
  return site.cluster().coordinator().server().coordinator();
}

bool has_green_health(KeyedCluster& site) {
  return active_coordinator(site).health().status() == coordinator::HealthStatus::kGreen;
}

void disable_standby(KeyedCluster& site) {
  coordinator::AlterTable alter{.path = site.path()};
  alter.set.set(model::kKvStandbyReplicaKey, "false");
  ASSERT_TRUE(site.submit(std::move(alter)).ok());
}

// Afterwards, a replica without a current KV store needs the object store to lead.
void outgrow_changelog(KeyedCluster& site) {
  const Offset before = site.view(site.leader()).watermark;
  const auto has_moved_on = [&](ServerId id) { return site.view(id.value).start > before; };
  for (int round = 0; round < 20 && !std::ranges::all_of(site.state().isr, has_moved_on); ++round) {
    site.write(40);
    site.world().run_for(2s);
  }
  ASSERT_TRUE(std::ranges::all_of(site.state().isr, has_moved_on));
}

Status readiness_of(KeyedCluster& site, SimServer& process) {
  site.world().run_for(1s);
  async::EventLoop& loop = process.server().services().loop();
  return run(site.world(), loop, process.server().check_ready(loop));
}

TEST(SelfHealing, ServesThroughRestartsWhileTheObjectStoreIsDown) {
  for (const uint64_t seed : seeds(4, 48)) {
    SCOPED_TRACE(run_again(seed));
    KeyedCluster site(seed, {.segment_bytes = "2kb", .min_in_sync = seed % 4 < 2 ? 2 : 1});
    if (seed % 2 == 0) disable_standby(site);
    outgrow_changelog(site);
    site.store().begin_outage();
    for (int round = 0; round < 4 && !HasFailure(); ++round) {
      SimServer& victim =
          site.server(round == 0 ? site.leader() : static_cast<int32_t>(site.world().random(0, 2)));
      if (site.world().chance(0.5)) {
        victim.crash(Crash::kProcess);
      } else {
        ASSERT_TRUE(victim.stop().ok());
      }
      site.world().run_for(2s);
      ASSERT_TRUE(victim.start().ok());
      site.write(3);
      site.expect_rows();
      ASSERT_TRUE(site.eventually([&] { return has_green_health(site); }, 2min)) << site.state().to_json();
    }
    site.store().end_outage();
  }
}

TEST(SelfHealing, AStandbyThatCrashedLeadsWithoutTheObjectStore) {
  KeyedCluster site(1, {.segment_bytes = "2kb"});
  outgrow_changelog(site);
  const int32_t standby = site.standby();
  site.store().begin_outage();
  site.server(standby).crash(Crash::kProcess);
  ASSERT_TRUE(site.server(standby).start().ok());
  site.write(3);
  ASSERT_TRUE(site.eventually([&] { return site.is_in_sync(); }));
  site.server(site.leader()).crash(Crash::kProcess);
  site.expect_rows();
  EXPECT_EQ(site.leader(), standby);
  site.store().end_outage();
}

TEST(SelfHealing, ARebalanceWaitsForTheNextLeadersStore) {
  KeyedCluster site(1, {.segment_bytes = "2kb"});
  disable_standby(site);
  outgrow_changelog(site);
  const model::LeaderAndIsr before = site.state();
  site.store().begin_outage();
  ASSERT_TRUE(
      site.submit(coordinator::TagServers{{before.leader}, {}, model::ServerTag::kTemporaryOffline}).ok());
  ASSERT_TRUE(site.submit(coordinator::StartRebalance{{coordinator::Goal::kLeaders}}).ok());
  site.world().run_for(10s);
  site.write(3);
  EXPECT_EQ(site.state().leader_epoch, before.leader_epoch);
  site.store().end_outage();
  ASSERT_TRUE(site.eventually([&] { return !active_coordinator(site).state().is_rebalancing(); }, 2min));
  EXPECT_NE(site.state().leader, before.leader);
  EXPECT_TRUE(site.state().standby_replicas.empty());
  site.expect_rows();
}

TEST(SelfHealing, LeadershipReturnsOnceThePreferredReplicaIsReady) {
  KeyedCluster site(1, {.segment_bytes = "2kb", .preferred_leader_delay = "5 s"});
  const int32_t preferred = site.leader();
  ASSERT_TRUE(site.server(preferred).stop().ok());
  outgrow_changelog(site);
  const model::LeaderEpoch epoch = site.state().leader_epoch;
  site.store().begin_outage();
  ASSERT_TRUE(site.server(preferred).start().ok());
  ASSERT_TRUE(site.eventually([&] { return site.is_in_sync(); }));
  site.world().run_for(15s);
  EXPECT_EQ(site.state().leader_epoch, epoch) << "the preferred replica has no KV store";
  site.store().end_outage();
  ASSERT_TRUE(site.eventually([&] { return site.leader() == preferred; }, 2min));
  site.expect_rows();

  // The delay begins again after an operator's election.
  const int32_t other = site.standby();
  ASSERT_TRUE(site.submit(coordinator::ElectLeaders{{{site.bucket(), ServerId(other)}}}).ok());
  site.world().run_for(4s);
  EXPECT_EQ(site.leader(), other);
  ASSERT_TRUE(site.eventually([&] { return site.leader() == preferred; }));
  site.expect_rows();
}

// The last ISR member stays away. Only if it acknowledged nothing on its own may another replica lead.
TEST(SelfHealing, AReplicaWithEveryCommittedRowLeadsAfterAGracefulStop) {
  for (const int written_alone : {0, 1}) {
    SCOPED_TRACE(written_alone);
    KeyedCluster site(1);
    site.write(10);
    site.world().run_for(1s);
    const int32_t last = site.leader();
    for (const int32_t step : {1, 2}) ASSERT_TRUE(site.server((last + step) % 3).stop().ok());
    site.write(written_alone);
    ASSERT_TRUE(site.server(last).stop().ok());
    for (const int32_t step : {1, 2}) ASSERT_TRUE(site.server((last + step) % 3).start().ok());
    site.world().run_for(12s);
    EXPECT_EQ(site.state().leader == model::kNoServer, written_alone > 0) << site.state().to_json();
    if (written_alone == 0) site.write(5);
    ASSERT_TRUE(site.server(last).start().ok());
    ASSERT_TRUE(site.eventually([&] { return has_green_health(site); }));
    site.expect_rows();
    EXPECT_EQ(site.state().loss_epoch, model::LeaderAndIsr().loss_epoch);
  }
}

TEST(SelfHealing, AServerThatTheCoordinatorCannotReachIsNotReady) {
  KeyedCluster site(1);
  const int32_t victim = site.standby();
  EXPECT_TRUE(readiness_of(site, site.server(victim)).ok());
  site.feign_crash(victim);
  EXPECT_FALSE(readiness_of(site, site.server(victim)).ok());
  EXPECT_TRUE(readiness_of(site, site.server(site.leader())).ok());

  // It is registered again, but its roles do not arrive.
  site.server(victim).crash(Crash::kProcess);
  ASSERT_TRUE(site.server(victim).start().ok());
  EXPECT_FALSE(readiness_of(site, site.server(victim)).ok());
  site.world().fabric().admit("coordinator", fmt::format("server-{}", victim));
  EXPECT_TRUE(site.eventually([&] { return readiness_of(site, site.server(victim)).ok(); }));
}

}  // namespace
}  // namespace strom::sim
