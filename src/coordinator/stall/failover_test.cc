// What a stall verdict changes in a cluster of three servers, and what it leaves alone.
#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "base/contains.h"
#include "coordinator/plan.h"

namespace strom::coordinator {
namespace {

class StallFailover : public ::testing::Test {
 protected:
  using Ids = std::set<int32_t>;

  // Server 0 leads table 0, which has three replicas, and table 1, which is diskless.
  void begin(size_t min_isr) {
    state_ = {.epoch = CoordinatorEpoch(1)};
    run(ServersChanged{{{ServerId(0), {}}, {ServerId(1), {}}, {ServerId(2), {}}}});
    run(AlterClusterConfigs{{{"log.replica.min-in-sync-replicas-number", fmt::to_string(min_isr)}}});
    run(CreateDatabase{"d", {}, false});
    create(model::kReplicationFactorKey, "3");
    create(model::kStorageKey, "object");
    ASSERT_EQ(leader(0), 0);
    ASSERT_EQ(leader(1), 0);
  }
  void create(std::string_view key, const std::string& value) {
    auto schema = model::SchemaBuilder().column("id", model::DataType::integer()).build().value();
    run(CreateTable{{"d", fmt::format("t{}", state_.tables.size())},
                    {.schema = std::move(schema), .properties = {{std::string(key), value}}}});
  }
  Plan run(Event event) {
    Plan made = plan(state_, settings_, {std::move(event), Timestamp(1000), 0});
    EXPECT_TRUE(made.reply.ok()) << made.reply.error().message;
    for (const Change& change : made.changes) apply(state_, change);
    return made;
  }
  Plan stall(int32_t server, const Ids& healthy, StallCause cause = StallCause::kDisk) {
    Stall verdict{.reasons = {{cause, "a test"}}};
    for (const int32_t id : healthy) verdict.diskless_successors.emplace(id);
    if (cause != StallCause::kStore) verdict.successors = verdict.diskless_successors;
    return run(StallVerdicts{{{ServerId(server), verdict}}});
  }
  // Returns the ISR after the leader has proposed this one.
  Ids propose(const Ids& members, bool defer_shrinks = false) {
    model::IsrChange change{.bucket = bucket(0),
                            .leader_epoch = now().leader_epoch,
                            .bucket_epoch = now().bucket_epoch,
                            .coordinator_epoch = state_.epoch,
                            .isr = {}};
    for (const int32_t id : members) change.isr.push_back({ServerId(id)});
    run(AdjustIsr{now().leader, {std::move(change)}, defer_shrinks});
    return ids(now().isr);
  }

  static TableBucket bucket(int64_t table) { return {TableId(table), std::nullopt, BucketId(0)}; }
  static Ids ids(const std::vector<ServerId>& servers) {
    Ids values;
    for (const ServerId server : servers) values.insert(server.value);
    return values;
  }
  const LeaderAndIsr& now(int64_t table = 0) const {
    return state_.find_bucket(bucket(table))->bucket->leadership;
  }
  int32_t leader(int64_t table = 0) const { return now(table).leader.value; }

  State state_;
  Settings settings_{.remote_data_dir = "/remote"};
};

TEST_F(StallFailover, AHealthyReplicaTakesOverAndTheLeaderStaysEligible) {
  begin(1);
  stall(0, {2});
  EXPECT_EQ(leader(0), 2);
  EXPECT_EQ(leader(1), 2);
  EXPECT_EQ(ids(now().isr), (Ids{1, 2}));
  EXPECT_EQ(ids(now().eligible), Ids{0});
}

TEST_F(StallFailover, ABucketWaitsForEnoughHealthyReplicas) {
  begin(2);
  const LeaderAndIsr before = now();
  stall(0, {2});
  EXPECT_EQ(now(), before);
  stall(0, {1, 2});
  EXPECT_EQ(leader(), 1);
}

TEST_F(StallFailover, ALostStoreMovesOnlyDisklessBuckets) {
  begin(1);
  const LeaderAndIsr before = now();
  stall(0, {1, 2}, StallCause::kStore);
  EXPECT_EQ(now(), before);
  run(ReturnBuckets{{ServerId(0)}});
  EXPECT_EQ(leader(1), 1);
  run(StallVerdicts{});
  run(ReturnBuckets{{ServerId(0)}});
  EXPECT_EQ(leader(1), 0);
}

TEST_F(StallFailover, EvictedFollowersSucceedOnlyIfEligibleOrBackInSync) {
  begin(2);
  propose({0});
  stall(0, {1, 2});
  EXPECT_EQ(leader(), 1);

  begin(1);
  propose({0});
  stall(0, {1, 2});
  EXPECT_EQ(leader(), 0);
  propose({0, 2});
  stall(0, {1, 2});
  EXPECT_EQ(leader(), 2);
}

TEST_F(StallFailover, AStalledFollowerRejoinsOnlyAnIsrThatNeedsIt) {
  begin(2);
  stall(2, {0, 1});
  EXPECT_EQ(ids(now().isr), (Ids{0, 1}));
  EXPECT_EQ(propose({0, 1, 2}), (Ids{0, 1}));
  EXPECT_TRUE(now().eligible.empty());
  const LeaderAndIsr settled = now();
  propose({0, 1, 2});
  EXPECT_EQ(now(), settled);
  EXPECT_EQ(propose({0, 2}), (Ids{0, 2}));
  EXPECT_TRUE(stall(2, {0, 1}).writes.empty());
}

TEST_F(StallFailover, AStalledServerLeadsIfAllOthersAreGone) {
  begin(1);
  stall(0, {1, 2});
  run(ServersChanged{{}, {ServerId(1), ServerId(2)}});
  EXPECT_EQ(leader(0), 0);
  EXPECT_EQ(leader(1), 0);
}

TEST_F(StallFailover, ASuspectedLeaderMayExpandItsIsrButNotShrinkIt) {
  begin(1);
  EXPECT_EQ(propose({0, 1}, true), (Ids{0, 1, 2}));
  EXPECT_EQ(propose({0, 1}), (Ids{0, 1}));
  EXPECT_EQ(propose({0, 1, 2}, true), (Ids{0, 1, 2}));
}

TEST_F(StallFailover, AStalledServerGetsNoNewLeaders) {
  begin(1);
  stall(0, {1, 2});
  create(model::kReplicationFactorKey, "3");
  create(model::kReplicationFactorKey, "1");
  create(model::kStorageKey, "object");
  run(StartRebalance{{Goal::kReplicas, Goal::kLeaders}});
  for (const auto& [name, move] : state_.rebalance->task.moves) EXPECT_NE(move.new_leader, ServerId(0));
  run(MoveLeaders{{{bucket(0), {MoveLeaders::Kind::kYield, ServerId(0), now().bucket_epoch}}}});
  for (int64_t table = 0; table < 5; ++table) EXPECT_FALSE(ids(now(table).isr).contains(0)) << table;
}

TEST_F(StallFailover, AVerdictOnAnotherIncarnationIsIgnored) {
  begin(1);
  const Stall verdict{model::Incarnation(7), {{StallCause::kDisk, ""}}, {ServerId(1)}, {ServerId(1)}};
  EXPECT_TRUE(run(StallVerdicts{{{ServerId(0), verdict}}}).changes.empty());
}

TEST_F(StallFailover, RandomVerdictsElectOnlyCompleteHealthyReplicasAndSettleAtOnce) {
  int moves = 0;
  for (uint32_t seed = 0; seed < 60; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto some = [&random] {
      Ids chosen{0, 1, 2};
      std::erase_if(chosen, [&random](int32_t) { return random() % 3 == 0; });
      return chosen;
    };
    const size_t min_isr = 1 + seed % 3;
    begin(min_isr);
    for (int step = 0; step < 50; ++step) {
      propose(some());
      const LeaderAndIsr before = now();
      const auto victim = static_cast<int32_t>(random() % 3);
      Ids healthy = some();
      healthy.erase(victim);
      stall(victim, healthy);
      ASSERT_TRUE(now() == before || healthy.size() >= min_isr);
      ASSERT_EQ(now().loss_epoch, before.loss_epoch);
      ASSERT_TRUE(stall(victim, healthy).changes.empty());
      if (now().leader == before.leader) continue;
      ++moves;
      ASSERT_EQ(before.leader.value, victim);
      ASSERT_TRUE(healthy.contains(leader()));
      ASSERT_TRUE(contains(before.isr, now().leader) || contains(before.eligible, now().leader));
    }
  }
  EXPECT_GT(moves, 100);
}

}  // namespace
}  // namespace strom::coordinator
