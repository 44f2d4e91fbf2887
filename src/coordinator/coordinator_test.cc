// The shell around plan(), on the simulator: leadership, the order of events and of sends, retries, restarts,
// fencing.
#include "coordinator/coordinator.h"

#include <gmock/gmock.h>

#include "coordinator/coordinator_testing.h"
#include "coordinator/transcript_testing.h"

namespace strom::coordinator {
namespace {

using metastore::Operation;
using ::testing::ElementsAre;
using namespace std::chrono_literals;
namespace node_paths = model::node_paths;

// A first start takes epoch 0, shows its address, and makes the database that clients expect; the next takes
// epoch 1.
TEST_F(CoordinatorTest, StartsWithTheDefaultDatabase) {
  Instance first = start();
  EXPECT_TRUE(first.coordinator->leads());
  EXPECT_EQ(first.coordinator->state().epoch, CoordinatorEpoch(0));
  EXPECT_TRUE(first.coordinator->state().databases.contains("fluss"));
  EXPECT_NE(service_.tree().find(std::string(node_paths::kActiveCoordinator)), nullptr);
  EXPECT_EQ(run(first.coordinator->submit(CreateDatabase{"fluss", {}, false})).code(),
            ErrorCode::kDatabaseAlreadyExist);
  stop(first);
  EXPECT_EQ(service_.tree().find(std::string(node_paths::kActiveCoordinator)), nullptr);
  Instance second = start();
  EXPECT_EQ(second.coordinator->state().epoch, CoordinatorEpoch(1));
  stop(second);
}

// Clients find the coordinator as soon as it has its epoch: what they ask before it has read the state waits.
TEST_F(CoordinatorTest, RequestsWaitForTheState) {
  Instance one = make();
  std::optional<Status> started, made, made_again, led;
  begin(one.coordinator->start(), started);
  const std::string active(node_paths::kActiveCoordinator);
  ASSERT_TRUE(world_.run_until([&] { return service_.tree().find(active) != nullptr; }, 1min));
  ASSERT_TRUE(world_.run_until([&] { return one.coordinator->state().epoch == CoordinatorEpoch(0); }, 1min));
  ASSERT_FALSE(one.coordinator->leads());
  begin(one.coordinator->until_leads(), led);
  begin(one.coordinator->submit(CreateDatabase{"d", {}, false}), made);
  begin(one.coordinator->submit(CreateDatabase{"fluss", {}, false}), made_again);
  settle();
  EXPECT_TRUE(started && started->ok());
  EXPECT_TRUE(led && led->ok());
  EXPECT_TRUE(made && made->ok());
  ASSERT_TRUE(made_again);
  EXPECT_EQ(made_again->code(), ErrorCode::kDatabaseAlreadyExist);  // that of the start was there before it
  stop(one);
}

// Servers that register and leave become events by themselves, also those that were there before the
// coordinator.
TEST_F(CoordinatorTest, FollowsTheServersInTheStore) {
  server_up(0);
  Instance one = start();
  settle();
  EXPECT_THAT(control_.arrived(0), ElementsAre("update servers=1 epoch=0"));
  server_up(1);
  EXPECT_EQ(one.coordinator->state().servers.size(), 2u);
  EXPECT_THAT(control_.arrived(1), ElementsAre("update servers=2 epoch=0"));
  server_down(0);
  EXPECT_EQ(one.coordinator->state().servers.size(), 1u);
  EXPECT_EQ(control_.arrived(1).back(), "update servers=1 epoch=0");
  stop(one);
}

// A client that has seen a server in the store can place buckets on it at once.
TEST_F(CoordinatorTest, PlacementUsesAServerThatHasJustRegistered) {
  server_up(0);
  Instance one = start();
  settle();
  server_up_during_work(1);
  const auto registered = [&] {
    return run(one.store->children(std::string(model::node_paths::kTabletServerIds))).value().size();
  };
  while (registered() < 2) continue;
  ASSERT_EQ(one.coordinator->state().servers.size(), 1u);
  EXPECT_EQ(run(one.coordinator->submit(table("a", 2))).code(), ErrorCode::kNone);
  stop(one);
}

// A request is answered when the servers have heard of it: the leaders first, then the caches, and each
// event's orders arrive in the order of the events.
TEST_F(CoordinatorTest, AnswersWhenTheServersHaveHeard) {
  server_up(0);
  Instance one = start();
  settle();
  control_.forget();
  std::optional<Status> a, b, c;
  begin(one.coordinator->submit(table("a")), a);
  begin(one.coordinator->submit(table("b")), b);
  begin(one.coordinator->submit(DropTable{{"fluss", "a"}}), c);
  ASSERT_TRUE(world_.run_until([&] { return a.has_value(); }, 1min));
  EXPECT_TRUE(a->ok());
  EXPECT_GE(control_.arrived(0).size(), 2u);
  settle();
  ASSERT_TRUE(b && b->ok());
  ASSERT_TRUE(c && c->ok());
  EXPECT_THAT(control_.arrived(0), ElementsAre("lead 0/b0:0 epoch=0", "update servers=1 fluss.a epoch=0",
                                               "lead 1/b0:0 epoch=0", "update servers=1 fluss.b epoch=0",
                                               "update servers=1 -fluss.a epoch=0", "stop 0/b0 epoch=0"));
  EXPECT_TRUE(one.coordinator->state().deletions.empty());
  stop(one);
}

// What a server did not take is sent again before anything else goes to that server; other servers don't wait
// for it.
TEST_F(CoordinatorTest, SendsAgainInOrder) {
  server_up(0);
  server_up(1);
  Instance one = start();
  settle();
  control_.forget();
  control_.errors[ServerId(0)] = {ErrorCode::kNetwork, ErrorCode::kNetwork};
  std::optional<Status> made;
  begin(one.coordinator->submit(table("a", 2)), made);
  settle();
  EXPECT_THAT(control_.arrived(0), ElementsAre("lead 0/b0:0 epoch=0"));
  EXPECT_THAT(control_.arrived(1), ElementsAre("lead 0/b0:0 epoch=0", "update servers=2 fluss.a epoch=0"));
  EXPECT_FALSE(made.has_value());
  ASSERT_TRUE(world_.run_until([&] { return made.has_value(); }, 1min));
  EXPECT_TRUE(made->ok());
  EXPECT_THAT(control_.arrived(0), ElementsAre("lead 0/b0:0 epoch=0", "lead 0/b0:0 epoch=0",
                                               "lead 0/b0:0 epoch=0", "update servers=2 fluss.a epoch=0"));
  stop(one);
}

// A server that is silent holds up no answer for longer than some seconds, and no other request.
TEST_F(CoordinatorTest, DoesNotWaitForASilentServer) {
  server_up(0);
  Instance one = start();
  settle();
  control_.silent = {ServerId(0)};
  const async::Instant before = world_.now();
  EXPECT_TRUE(run(one.coordinator->submit(table("a"))).ok());
  EXPECT_EQ(world_.now() - before >= 5s, true);
  EXPECT_EQ(world_.now() - before <= 6s, true);
  std::optional<Status> made;
  begin(one.coordinator->submit(CreateDatabase{"d", {}, false}), made);
  settle();
  EXPECT_TRUE(made && made->ok());
  stop(one);
}

// A replica that its server could not delete is asked for again until it is gone; only then the table is
// forgotten.
TEST_F(CoordinatorTest, AsksAgainForWhatWasNotDeleted) {
  server_up(0);
  Instance one = start();
  settle();
  ASSERT_TRUE(run(one.coordinator->submit(table("a"))).ok());
  control_.forget();
  control_.keeps = {bucket(0)};
  std::optional<Status> dropped;
  begin(one.coordinator->submit(DropTable{{"fluss", "a"}}), dropped);
  world_.run_for(800ms);
  EXPECT_THAT(control_.arrived(0),
              ElementsAre("update servers=1 -fluss.a epoch=0", "stop 0/b0 epoch=0", "stop 0/b0 epoch=0"));
  EXPECT_EQ(one.coordinator->state().deletions.size(), 1u);
  control_.keeps.clear();
  world_.run_for(2s);
  EXPECT_TRUE(dropped && dropped->ok());
  EXPECT_TRUE(one.coordinator->state().deletions.empty());
  EXPECT_EQ(service_.tree().find(node_paths::table_assignment(TableId(0))), nullptr);
  stop(one);
}

// D-103: many replicas that are to be deleted hold up no leader.
TEST_F(CoordinatorTest, D103LeadersGoBeforeDeletions) {
  server_up(0);
  Instance one = start();
  CreateTable many = table("many");
  many.descriptor.distribution = model::Distribution{4000, {}};
  run(one.coordinator->submit(many)).value();
  control_.forget();
  std::optional<Status> dropped, made;
  begin(one.coordinator->submit(DropTable{many.path}), dropped);
  begin(one.coordinator->submit(table("a")), made);
  ASSERT_TRUE(world_.run_until([&] { return made.has_value(); }, 1min));
  EXPECT_FALSE(one.coordinator->state().deletions.empty());
  world_.run_for(1s);
  EXPECT_TRUE(one.coordinator->state().deletions.empty());
  EXPECT_EQ(std::ranges::count_if(control_.arrived(0),
                                  [](const std::string& order) { return order.starts_with("stop"); }),
            40);
  stop(one);
}

// A coordinator that takes over knows what the last one knew, and finishes the deletions that it began.
TEST_F(CoordinatorTest, ARestartLosesNothing) {
  server_up(0);
  Instance one = start();
  settle();
  CreateTable parted = table("parted");
  parted.descriptor.schema =
      model::SchemaBuilder(parted.descriptor.schema).column("k", model::DataType::string()).build().value();
  parted.descriptor.partition_keys = {"k"};
  ASSERT_TRUE(run(one.coordinator->submit(table("a"))).ok());
  ASSERT_TRUE(run(one.coordinator->submit(table("b"))).ok());
  ASSERT_TRUE(run(one.coordinator->submit(parted)).ok());
  ASSERT_TRUE(run(one.coordinator->submit(CreatePartition{parted.path, {{{"k", "x"}}}, false})).ok());
  ASSERT_TRUE(run(one.coordinator->submit(CreatePartition{parted.path, {{{"k", "y"}}}, false})).ok());
  ASSERT_TRUE(run(one.coordinator->submit(AlterTable{.path = parted.path, .set = {{"owner", "me"}}})).ok());
  control_.silent = {ServerId(0)};
  ASSERT_TRUE(run(one.coordinator->submit(DropTable{{"fluss", "a"}})).ok());
  ASSERT_TRUE(run(one.coordinator->submit(DropPartition{parted.path, {{{"k", "x"}}}, false})).ok());
  server_down(0);
  State before = one.coordinator->state();
  EXPECT_EQ(before.deletions.size(), 2u);
  stop(one);

  Instance two = start();
  before.epoch = before.epoch.next();
  EXPECT_EQ(testing::print(two.coordinator->state()), testing::print(before));
  control_.silent.clear();
  control_.forget();
  server_up(0, 7);
  EXPECT_TRUE(two.coordinator->state().deletions.empty());
  EXPECT_THAT(control_.arrived(0), ::testing::Contains("stop 0/b0 2/p0/b0 epoch=1"));
  EXPECT_EQ(service_.tree().find(node_paths::partition_assignment(PartitionId(0))), nullptr);
  stop(two);
}

// When all servers start anew, each leads what it led before, though one of them is the first to register.
TEST_F(CoordinatorTest, AStartOfTheWholeClusterMovesNoBuckets) {
  for (int32_t id : {0, 1}) server_up(id);
  Instance one = start();
  CreateTable spread = table("t", 2);
  spread.descriptor.distribution = model::Distribution{.bucket_count = 6};
  run(one.coordinator->submit(spread)).value();
  const State before = one.coordinator->state();
  stop(one);
  servers_down({0, 1});

  Instance two = make();
  std::optional<Status> started;
  begin(two.coordinator->start(), started);
  for (int32_t id : {0, 1}) server_up(id, 1);
  ASSERT_TRUE(world_.run_until([&] { return started.has_value(); }, 1min));
  std::set<ServerId> leaders;
  before.each_bucket([&](const BucketPlace& place, const TableBucket& name) {
    const ServerId leader = place.bucket->leadership.leader;
    EXPECT_EQ(two.coordinator->state().find_bucket(name)->bucket->leadership.leader, leader);
    leaders.insert(leader);
  });
  EXPECT_EQ(leaders.size(), 2u);
  stop(two);
}

// Two coordinators: the one with the lower epoch can't write any more, says so, and stays silent from then
// on.
TEST_F(CoordinatorTest, AHigherEpochFencesTheLower) {
  Instance old = start();
  Instance refused = make();
  EXPECT_EQ(run(refused.coordinator->start()).code(), ErrorCode::kNotCoordinatorLeader);
  stop(refused);
  // The old one is not told that its leadership was taken from it.
  auto other = service_.connect(loop());
  ASSERT_TRUE(
      run(other->commit({Operation::remove(std::string(node_paths::kActiveCoordinator))}))->committed());
  Instance next = start();
  ASSERT_TRUE(old.coordinator->leads());
  EXPECT_EQ(run(old.coordinator->submit(CreateDatabase{"d", {}, false})).code(),
            ErrorCode::kNotCoordinatorLeader);
  EXPECT_FALSE(old.coordinator->leads());
  EXPECT_FALSE(old.coordinator->state().databases.contains("d"));
  EXPECT_EQ(service_.tree().find(node_paths::database("d")), nullptr);
  EXPECT_EQ(run(old.coordinator->submit(CreateDatabase{"d", {}, false})).code(),
            ErrorCode::kNotCoordinatorLeader);
  EXPECT_TRUE(run(next.coordinator->submit(CreateDatabase{"d", {}, false})).ok());
  stop(old);
  stop(next);
  run(other->close()).value();
}

// When the session with the store ends, it is not known what the store holds: the coordinator gives up.
TEST_F(CoordinatorTest, GivesUpWithItsSession) {
  Instance one = start();
  service_.expire_sessions();
  EXPECT_FALSE(run(one.coordinator->submit(CreateDatabase{"d", {}, false})).ok());
  EXPECT_FALSE(one.coordinator->leads());
  Instance next = start();
  EXPECT_FALSE(next.coordinator->state().databases.contains("d"));
  stop(one);
  stop(next);
}

// stop() answers every request that waits, among them the coordinator's own news of servers, and refuses
// later ones.
TEST_F(CoordinatorTest, StopAnswersAllThatWait) {
  Instance one = start();
  settle();
  fill_queue(one, 500);
  // A server's registration comes behind them in the queue.
  server_up_during_work(0);
  world_.run_for(10ms);
  ASSERT_TRUE(answers_.front().has_value());
  ASSERT_FALSE(answers_.back().has_value());
  stop(one);
  for (const auto& answer : answers_) ASSERT_TRUE(answer.has_value());
  EXPECT_TRUE(answers_.front()->ok());
  EXPECT_EQ(answers_.back()->code(), ErrorCode::kNotCoordinatorLeader);
}

// The queue of requests is bounded: those that come too many are told to come again.
TEST_F(CoordinatorTest, RefusesWhenTooManyWait) {
  Instance one = start();
  settle();
  fill_queue(one, 2000);
  EXPECT_EQ(answers_.back()->code(), ErrorCode::kRequestTimeOut);
  EXPECT_FALSE(answers_.front().has_value());
  world_.run_for(10s);
  EXPECT_TRUE(answers_.front()->ok());
  stop(one);
}

// A server that restarted gets nothing that was meant for the process before it: an old order would make it
// lead again in an epoch that it led already. INV-4.
TEST_F(CoordinatorTest, ARestartedServerGetsNoOldOrders) {
  server_up(0);
  Instance one = start();
  settle();
  control_.forget();
  control_.errors[ServerId(0)] = {ErrorCode::kNetwork};  // it took the order, but its answer was lost
  std::optional<Status> made;
  begin(one.coordinator->submit(table("a")), made);
  settle();
  EXPECT_THAT(control_.arrived(0), ElementsAre("lead 0/b0:0 epoch=0"));
  // So quick that the coordinator finds only the new process when it looks.
  const std::string path = node_paths::tablet_server(ServerId(0));
  model::TabletServerRegistration registration{.registered = Timestamp(9)};
  change_at_once(Operation::remove(path));
  change_at_once(Operation::put(path, node_of(registration)));
  world_.run_for(3s);
  EXPECT_THAT(control_.arrived(0),
              ElementsAre("lead 0/b0:0 epoch=0", "lead 0/b0:1 epoch=0", "update servers=1 fluss.a epoch=0"));
  EXPECT_TRUE(made && made->ok());
  stop(one);
}

// News of a server that found the queue full is brought again: the server is not forgotten.
TEST_F(CoordinatorTest, SeesServersAlsoWhenTheQueueWasFull) {
  Instance one = start();
  settle();
  server_up_during_work(0);
  for (int step = 0; step < 150; ++step) {
    fill_queue(one, 2000);
    world_.run_for(20us);
  }
  EXPECT_TRUE(one.coordinator->state().servers.empty());
  world_.run_for(10s);
  EXPECT_EQ(one.coordinator->state().servers.size(), 1u);
  stop(one);
}

// A bucket counts as led only when its leader has said that it leads; a dropped one doesn't count.
TEST_F(CoordinatorTest, HealthIsWhatTheLeadersSay) {
  server_up(0);
  server_up(1);
  Instance one = start();
  control_.damaged = {{ServerId(0), bucket(1)}, {ServerId(1), bucket(1)}};
  for (const char* name : {"a", "b"}) run(one.coordinator->submit(table(name, 2))).value();
  settle();
  EXPECT_EQ(one.coordinator->health(),
            (ClusterHealth{.replicas = 4, .in_sync = 3, .buckets = 2, .active_leaders = 1}));
  EXPECT_EQ(one.coordinator->health().status(), HealthStatus::kRed);
  run(one.coordinator->submit(DropTable{{"fluss", "b"}})).value();
  EXPECT_EQ(one.coordinator->health().status(), HealthStatus::kGreen);
  server_down(1);
  EXPECT_EQ(one.coordinator->health().active_leaders, 1);
  stop(one);
}

// A leader that can't serve its replica is replaced, and asked again until it can. The only replica of a
// bucket leads again in a new epoch.
TEST_F(CoordinatorTest, ReplicasThatFailAreReplacedAndTriedAgain) {
  server_up(0);
  server_up(1);
  Instance one = start();
  const auto leadership = [&](int64_t table) {
    return one.coordinator->state().find_bucket(bucket(table))->bucket->leadership;
  };
  run(one.coordinator->submit(table("a", 2))).value();
  run(one.coordinator->submit(table("b", 1))).value();
  const ServerId first = leadership(0).leader, only = leadership(1).leader;
  control_.damaged = {{first, bucket(0)}, {only, bucket(1)}};
  run(one.coordinator->submit(ReplicasFailed{first, model::kNoIncarnation, {{bucket(0), LeaderEpoch(0)}}}))
      .value();
  run(one.coordinator->submit(ReplicasFailed{only, model::kNoIncarnation, {{bucket(1), LeaderEpoch(0)}}}))
      .value();
  world_.run_for(1min);
  EXPECT_NE(leadership(0).leader, first);
  EXPECT_EQ(leadership(1).leader, only) << "it tells clients what is wrong";
  EXPECT_EQ(one.coordinator->health().active_leaders, 1);
  control_.damaged.clear();
  world_.run_for(10min);
  EXPECT_TRUE(one.coordinator->state().failures.empty());
  EXPECT_NE(leadership(0).leader, first);
  EXPECT_GT(leadership(1).leader_epoch, LeaderEpoch(0));
  EXPECT_EQ(one.coordinator->health().active_leaders, 2);
  stop(one);
}

// A rebalance goes on by itself until it is done; then the leaders are where they shall be (D-28).
TEST_F(CoordinatorTest, D28ARebalanceEndsWhenTheLeadersHaveMoved) {
  server_up(0);
  server_up(1);
  Instance one = start();
  ElectLeaders all_to_0;
  for (int64_t id = 0; id < 40; ++id) {
    run(one.coordinator->submit(table(fmt::format("t{}", id), 2))).value();
    all_to_0.leaders[bucket(id)] = ServerId(0);
  }
  run(one.coordinator->submit(all_to_0)).value();
  const State& state = one.coordinator->state();
  const std::string id = run(one.coordinator->ask(StartRebalance{{Goal::kLeaders}})).value();
  EXPECT_TRUE(state.is_rebalancing());
  ASSERT_TRUE(world_.run_until([&] { return !state.is_rebalancing(); }, 1min));
  EXPECT_EQ(state.rebalance->task.id, id);
  EXPECT_EQ(state.rebalance->task.status, model::RebalanceStatus::kCompleted);
  int led_by_0 = 0;
  state.each_bucket([&](const BucketPlace& place, const TableBucket&) {
    led_by_0 += place.bucket->leadership.leader == ServerId(0) ? 1 : 0;
  });
  EXPECT_NEAR(led_by_0, 20, 1);
  EXPECT_EQ(one.coordinator->health().active_leaders, 40);
  stop(one);
}

// A new auto-partitioned table has its first partitions at once.
TEST_F(CoordinatorTest, AutoPartitionsComeWithTheTable) {
  server_up(0);
  Instance instance = start();
  auto event = table("t");
  event.descriptor.schema = model::SchemaBuilder().column("year", model::DataType::string()).build().value();
  event.descriptor.partition_keys = {"year"};
  event.descriptor.properties.set("table.auto-partition.enabled", "true");
  event.descriptor.properties.set("table.auto-partition.time-unit", "YEAR");
  EXPECT_TRUE(run(instance.coordinator->submit(event)).ok());
  settle();
  EXPECT_NE(service_.tree().find(node_paths::partition_assignment(PartitionId(0))), nullptr);
  EXPECT_NE(service_.tree().find(node_paths::partition_assignment(PartitionId(1))), nullptr);
  EXPECT_EQ(service_.tree().find(node_paths::partition_assignment(PartitionId(2))), nullptr);
  stop(instance);
}

}  // namespace
}  // namespace strom::coordinator
