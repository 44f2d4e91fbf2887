// Altering the replication factor and the leader rack, as plans. test_replication_factor.py and test_zones.py
// in tests/process have real servers.
#include "coordinator/rebalance/resize.h"

#include <random>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace strom::coordinator {
namespace {

class ResizedCluster {
 public:
  explicit ResizedCluster(int32_t servers, int32_t racks = 0) {
    state.epoch = CoordinatorEpoch(1);
    ServersChanged event;
    for (int32_t id = 0; id < servers; ++id) {
      auto& registration = event.joined[ServerId(id)];
      if (racks > 0) registration.rack = fmt::to_string(id % racks);
    }
    must(std::move(event));
    must(CreateDatabase{"d", {}, false});
  }

  Status run(Event event) {
    const Plan made = plan(state, settings_, {std::move(event), now, 0});
    for (const Change& change : made.changes) apply(state, change);
    return made.reply;
  }
  void must(Event event) {
    const Status done = run(std::move(event));
    EXPECT_TRUE(done.ok()) << done.error().message;
  }
  void create(const std::string& table, int32_t buckets, int factor) {
    must(CreateTable{
        {"d", table},
        {.schema = model::SchemaBuilder().column("id", model::DataType::integer()).build().value(),
         .distribution = model::Distribution{buckets, {}},
         .properties = {{std::string(model::kReplicationFactorKey), fmt::to_string(factor)}}},
        false});
  }
  // Returns the error message, if any.
  std::string alter(const std::string& table, int factor) {
    AlterTable event{.path = {"d", table}};
    event.set.set(model::kReplicationFactorKey, fmt::to_string(factor));
    const Status done = run(std::move(event));
    return done.ok() ? "" : done.error().message;
  }
  // All leaders report that their live followers are in sync.
  void catch_up() {
    std::vector<AdjustIsr> reports;
    state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
      const LeaderAndIsr& leadership = place.bucket->leadership;
      model::IsrChange change{.bucket = bucket,
                              .leader_epoch = leadership.leader_epoch,
                              .bucket_epoch = leadership.bucket_epoch,
                              .coordinator_epoch = state.epoch,
                              .isr = {}};
      for (const ServerId server : place.bucket->replicas) {
        if (state.is_reachable(server)) change.isr.push_back({server});
      }
      reports.push_back({leadership.leader, {std::move(change)}});
    });
    for (AdjustIsr& report : reports) must(std::move(report));
  }
  void finish() {
    for (int round = 0; round < 50 && state.is_rebalancing(); ++round) {
      must(ContinueRebalance{});
      catch_up();
    }
    EXPECT_FALSE(state.is_rebalancing());
  }
  const Buckets& buckets(const std::string& table) const { return state.tables.at({"d", table}).buckets; }
  size_t replicas(const std::string& table) const {
    size_t count = 0;
    for (const auto& [id, bucket] : buckets(table)) count += bucket.replicas.size();
    return count;
  }

  State state;
  Timestamp now{1000};

 private:
  Settings settings_{.remote_data_dir = "/remote"};
};

TEST(Resize, LeadersReachTheirRackAndRebalancesKeepThemThere) {
  for (unsigned seed = 0; seed < 60; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto up_to = [&random](int most) { return std::uniform_int_distribution(1, most)(random); };
    const int servers = up_to(7), racks = up_to(servers), factor = up_to(servers), rack = up_to(racks) - 1;
    ResizedCluster cluster(servers, racks);
    cluster.create("t", up_to(20), up_to(servers));
    cluster.create("other", up_to(20), 1);
    AlterTable alter{.path = {"d", "t"}};
    alter.set.set(model::kLeaderRackKey, fmt::to_string(rack));
    alter.set.set(model::kReplicationFactorKey, fmt::to_string(factor));
    std::vector<Goal> goals{Goal::kReplicas, Goal::kLeaders};
    if (factor <= racks) goals.push_back(Goal::kRacks);
    std::ranges::shuffle(goals, random);
    for (const Event& event : {Event(alter), Event(StartRebalance{goals})}) {
      cluster.must(event);
      cluster.finish();
      for (const auto& [id, bucket] : cluster.buckets("t")) {
        std::set<int> used_racks;
        for (const ServerId server : bucket.replicas) used_racks.insert(server.value % racks);
        EXPECT_EQ(bucket.leadership.leader.value % racks, rack);
        EXPECT_EQ(std::ssize(bucket.leadership.isr), factor);
        EXPECT_EQ(std::ssize(used_racks), std::min(factor, racks));
      }
    }
  }
}

TEST(Resize, EveryBucketReachesTheFactorAndKeepsItsLeader) {
  for (unsigned seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto up_to = [&random](int most) { return std::uniform_int_distribution(1, most)(random); };
    const int servers = up_to(6), racks = up_to(servers);
    ResizedCluster cluster(servers, racks);
    cluster.create("t", up_to(20), up_to(servers));
    const Buckets before = cluster.buckets("t");
    for (int step = 0; step < 3; ++step) {
      const int factor = up_to(servers);
      ASSERT_EQ(cluster.alter("t", factor), "");
      cluster.finish();
      for (const auto& [id, bucket] : cluster.buckets("t")) {
        std::set<int> used_racks;
        for (const ServerId server : bucket.replicas) used_racks.insert(server.value % racks);
        EXPECT_EQ(std::ssize(bucket.replicas), factor);
        EXPECT_EQ(std::ssize(used_racks), std::min(factor, racks));
        EXPECT_THAT(bucket.leadership.isr, ::testing::UnorderedElementsAreArray(bucket.replicas));
        EXPECT_EQ(bucket.leadership.leader, before.at(id).leadership.leader);
      }
    }
  }
}

TEST(Resize, WaitsForNewReplicasAndSharesARebalance) {
  ResizedCluster cluster(3);
  cluster.create("a", 20, 1);
  cluster.create("b", 2, 1);
  ASSERT_EQ(cluster.alter("a", 2), "");
  for (int round = 0; round < 5; ++round) cluster.must(ContinueRebalance{});
  EXPECT_EQ(cluster.replicas("a"), 20U + 16U);
  EXPECT_THAT(cluster.alter("a", 3), ::testing::HasSubstr("being moved"));
  EXPECT_EQ(cluster.alter("a", 2), "");
  EXPECT_EQ(cluster.alter("b", 3), "");
  cluster.finish();
  EXPECT_EQ(cluster.replicas("a"), 40U);
  EXPECT_EQ(cluster.replicas("b"), 6U);
}

TEST(Resize, ARebalanceCompletesACancelledChange) {
  ResizedCluster cluster(3);
  cluster.create("t", 4, 1);
  ASSERT_EQ(cluster.alter("t", 3), "");
  cluster.must(ContinueRebalance{});
  cluster.must(CancelRebalance{});
  EXPECT_EQ(cluster.replicas("t"), 4U);
  cluster.must(StartRebalance{{Goal::kReplicas}});
  cluster.finish();
  EXPECT_EQ(cluster.replicas("t"), 12U);
}

TEST(Resize, ADeadServerKeepsItsNewReplicaAndIsTheFirstToLoseIt) {
  ResizedCluster cluster(3);
  cluster.create("t", 1, 1);
  cluster.create("single", 3, 1);
  ASSERT_EQ(cluster.alter("t", 3), "");
  cluster.must(ContinueRebalance{});
  cluster.must(ServersChanged{.left = {ServerId(2)}});
  cluster.now = Timestamp(1'000'000);
  cluster.finish();
  EXPECT_EQ(cluster.replicas("t"), 3U);
  EXPECT_THAT(cluster.alter("single", 2), ::testing::HasSubstr("of d.single has no leader"));
  EXPECT_THAT(cluster.alter("single", 3), ::testing::HasSubstr("tablet servers is 2"));
  ASSERT_EQ(cluster.alter("t", 2), "");
  cluster.finish();
  EXPECT_THAT(cluster.buckets("t").at(BucketId(0)).replicas,
              ::testing::ElementsAre(ServerId(0), ServerId(1)));
}

}  // namespace
}  // namespace strom::coordinator
