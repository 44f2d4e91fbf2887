// Consumer groups in a simulated cluster, through the Kafka listener. The members check every offset that
// they fetch against what was acknowledged, and every assignment against the others of its generation.
// Even seeds use the consumer protocol, and odd ones the classic one.
#include <gtest/gtest.h>

#include "tests/sim/cluster_faults.h"
#include "tests/sim/group_member.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class GroupWorld {
 public:
  explicit GroupWorld(uint64_t seed, const std::vector<ClusterFault>& kinds = {})
      : world(seed),
        history(world),
        cluster(world, 3,
                {.shards = 1 + seed % 3,
                 .min_in_sync = 2,
                 .replication_factor = 3,
                 .max_lag = "3 s",
                 .kafka = true,
                 .options = {{"strom.stall.timeout", stall_timeout_for(kinds)}}}),
        auditor(world, history, cluster),
        faults(world, history, cluster, auditor, false) {
    set_up_logging();
    cluster.metadata().set_session_time(2s);
    cluster.start().value();
    cluster.standby().start().value();
    SimClient admin(world, "admin", &cluster);
    run(world, admin.loop(), admin.create_database("db")).value();
    const model::TablePath table = model::TablePath::parse(kGroupTopic).value();
    run(world, admin.loop(), admin.create_table(table, kGroupPartitions, false)).value();
    run(world, admin.loop(), admin.close());
    std::vector<std::string> machines;
    const auto protocol = seed % 2 == 0 ? GroupMember::Protocol::kConsumer : GroupMember::Protocol::kClassic;
    for (int i = 0; i < 3; ++i) {
      members.push_back(std::make_unique<GroupMember>(world, history, cluster, ledger, i, protocol));
      members.back()->start();
      machines.push_back(members.back()->machine());
    }
    faults.set_clients(std::move(machines));
  }
  ~GroupWorld() {
    faults.finish();
    for (const auto& member : members) member->stop();
    EXPECT_TRUE(cluster.stop().ok());
  }

  // Waits until all members commit in one generation, with a new commit for each partition.
  bool converges() {
    const int64_t before = ledger.last_offset;
    const auto has_converged = [&] {
      const int32_t generation = members[0]->committed_generation();
      const auto is_current = [&](const auto& member) {
        return member->committed_generation() == generation;
      };
      const auto is_new = [&](const auto& entry) {
        return entry.second.offset > before && entry.second.generation == generation;
      };
      return std::ranges::all_of(members, is_current) &&
             std::ranges::count_if(ledger.acknowledged, is_new) == kGroupPartitions;
    };
    return world.run_until(has_converged, 3min);
  }

  async::SimWorld world;
  History history;
  SimCluster cluster;
  Auditor auditor;
  ClusterFaults faults;
  OffsetLedger ledger;
  std::vector<std::unique_ptr<GroupMember>> members;
};

TEST(GroupSimulation, AFailoverCausesNoRebalance) {
  for (const uint64_t seed : seeds(2, 50)) {
    SCOPED_TRACE(run_again(seed));
    GroupWorld groups(seed);
    ASSERT_TRUE(groups.converges());
    const int32_t generation = groups.members[0]->committed_generation();
    const std::string coordinator = groups.members[0]->coordinator();
    for (int32_t id = 0; id < groups.cluster.size(); ++id) {
      SimServer& server = groups.cluster.tablet_server(id);
      if (server.machine().name() != coordinator) continue;
      server.crash(async::Crash::kProcess);
      EXPECT_TRUE(groups.converges());
      EXPECT_NE(groups.members[0]->coordinator(), coordinator);
      ASSERT_TRUE(server.start().ok());
    }
    EXPECT_EQ(groups.members[0]->committed_generation(), generation);
    EXPECT_EQ(groups.history.violation(), "");
  }
}

TEST(GroupSimulation, NoOffsetGoesBackUnderFaults) {
  using enum ClusterFault;
  for (const uint64_t seed : seeds(5, 500)) {
    SCOPED_TRACE(run_again(seed));
    std::vector kinds = {kKill, kRestart, kPause, kCutLink, kLateLink, kIsolation, kSlowDisk};
    if (seed % 5 == 0) kinds.insert(kinds.end(), 4, kStall);
    GroupWorld groups(seed, kinds);
    for (int storm = 0; storm < 5; ++storm) {
      for (uint64_t count = groups.world.random(1, 4); count > 0; --count)
        groups.faults.add(kinds[groups.world.random(0, kinds.size() - 1)], 5s);
      for (int step = 0; step < 60; ++step) {
        groups.world.run_for(100ms);
        groups.faults.tend();
      }
    }
    groups.faults.finish();
    EXPECT_TRUE(groups.converges());
    ASSERT_EQ(groups.history.violation(), "");
  }
}

}  // namespace
}  // namespace strom::sim
