// What a rebalance that is cancelled leaves behind, and who leads after one. The rest of it is in
// testdata/rebalance.txt.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coordinator/plan.h"

namespace strom::coordinator {
namespace {

using ::testing::ElementsAre;

class Rebalancing : public ::testing::Test {
 protected:
  // Four tablet servers. The bucket is on 0 and 1, or on more, and 0 leads it.
  explicit Rebalancing(size_t replicas = 2) {
    state_.epoch = CoordinatorEpoch(1);
    ServersChanged servers;
    for (int32_t id = 0; id < 4; ++id) servers.joined[ServerId(id)] = {};
    run(std::move(servers));
    run(CreateDatabase{"d", {}, false});
    auto schema = model::SchemaBuilder().column("id", model::DataType::integer()).build().value();
    run(CreateTable{{"d", "t"},
                    {.schema = std::move(schema),
                     .distribution = model::Distribution{1, {}},
                     .properties = {{std::string(model::kReplicationFactorKey), fmt::to_string(replicas)}}},
                    false});
    EXPECT_EQ(now().replicas.size(), replicas);
    EXPECT_EQ(now().leadership.leader, ServerId(0));
  }

  Plan run(Event event) {
    Plan made = plan(state_, settings_, {std::move(event), Timestamp(1000), 0});
    EXPECT_TRUE(made.reply.ok()) << made.reply.error().message;
    for (const Change& change : made.changes) apply(state_, change);
    return made;
  }
  // The servers shall lose what they have; the new replicas have come to the old ones.
  void begin(std::vector<ServerId> leaving) {
    run(TagServers{std::move(leaving)});
    run(StartRebalance{{Goal::kReplicas}});
    run(ContinueRebalance{});
  }
  // What the leader says.
  void in_sync(const std::vector<int32_t>& servers) {
    const LeaderAndIsr& leadership = now().leadership;
    model::IsrChange change{.bucket = kBucket,
                            .leader_epoch = leadership.leader_epoch,
                            .bucket_epoch = leadership.bucket_epoch,
                            .coordinator_epoch = state_.epoch,
                            .isr = {}};
    for (int32_t server : servers) change.isr.push_back({ServerId(server)});
    run(AdjustIsr{leadership.leader, {std::move(change)}});
    EXPECT_EQ(now().leadership.isr.size(), servers.size());
  }
  const BucketState& now() const { return *state_.find_bucket(kBucket)->bucket; }

  const TableBucket kBucket{TableId(0), std::nullopt, BucketId(0)};
  State state_;
  Settings settings_{.remote_data_dir = "/remote"};
};

// The replica that a bucket has lost is being deleted. It must not get it back in the same leader epoch: the
// deletion, which comes late, would take the new one.
TEST_F(Rebalancing, CancelLeavesWhatHasMoved) {
  begin({ServerId(0)});
  in_sync({0, 1, 2});
  run(ContinueRebalance{});
  ASSERT_THAT(now().replicas, ElementsAre(ServerId(2), ServerId(1)));
  const Plan cancelled = run(CancelRebalance{});
  EXPECT_TRUE(cancelled.sends.empty());
  EXPECT_THAT(now().replicas, ElementsAre(ServerId(2), ServerId(1)));
  EXPECT_THAT(now().leadership.strays, ElementsAre(ServerId(0)));
  EXPECT_EQ(state_.rebalance->progress.at(kBucket).status, model::RebalanceStatus::kCompleted);
}

// Where an old replica has fallen behind and a new one is in sync, without it there would be too few for
// writes: it stays.
TEST_F(Rebalancing, CancelTakesNoCopyThatIsNeeded) {
  run(AlterClusterConfigs{{{.key = "log.replica.min-in-sync-replicas-number", .value = "2"}}});
  begin({ServerId(0), ServerId(1)});
  in_sync({0, 2});
  run(CancelRebalance{});
  EXPECT_THAT(now().leadership.isr, ElementsAre(ServerId(0), ServerId(2)));
  EXPECT_EQ(now().replicas.size(), 4u);
}

class RebalancingThree : public Rebalancing {
 protected:
  RebalancingThree() : Rebalancing(3) {}
};

// D-29: the replica that the plan names leads in the end, though the leader from before keeps its own and is
// in sync.
TEST_F(RebalancingThree, D29ThePlannedReplicaLeads) {
  const auto before = now().replicas;
  ASSERT_THAT(before, ElementsAre(ServerId(0), ServerId(1), ServerId(2)));
  const std::vector<ServerId> after = {ServerId(1), ServerId(0), ServerId(3)};
  model::Rebalance task{.id = "planned", .status = model::RebalanceStatus::kRunning};
  task.moves[kBucket] = {ServerId(0), ServerId(1), before, after};
  apply(state_, PutRebalance{std::move(task)});
  run(ContinueRebalance{});
  in_sync({0, 1, 2, 3});
  run(ContinueRebalance{});
  EXPECT_EQ(now().replicas, after);
  EXPECT_EQ(now().leadership.leader, ServerId(1));
}

}  // namespace
}  // namespace strom::coordinator
