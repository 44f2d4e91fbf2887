// Restores of diskless tables from nothing but the object store.
#include <gmock/gmock.h>

#include "async/sim_net.h"
#include "model/node_paths.h"
#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class RestoredCluster : public DisklessCluster {
 public:
  using DisklessCluster::DisklessCluster;

  void start_load() {
    const Buckets logs = create("log", 3);
    clients.add_log(logs);
    clients.add_keyed(inspector.create_keyed({"sim", "keyed"}, 2));
    run_for_a_while();
    server_of(logs.front()).crash(async::Crash::kProcess);
    run_for_a_while();
  }

  void run_for_a_while() { world.run_for(std::chrono::milliseconds(world.random(100, 4'000))); }
};

TEST(DisklessRestore, LosesNoAcknowledgedRowWithManyObjectsInFlight) {
  for (const uint64_t seed : seeds(2, 40)) {
    RestoredCluster cluster(seed, DisklessCluster::pipelined());
    cluster.fill_pipeline(cluster.create("log", 16), false);
    cluster.destroy_all();
    cluster.start_from(cluster.take_over());
    cluster.store.travel_time = nullptr;
    cluster.check_rows();
    if (HasFailure()) break;
  }
}

TEST(DisklessRestore, LosesNoAcknowledgedRowTwiceInARow) {
  for (const uint64_t seed : seeds(1, 40)) {
    RestoredCluster cluster(seed);
    cluster.start_load();
    for (int i = 0; i < 2; ++i) {
      cluster.destroy_all();
      cluster.start_from(cluster.take_over());
      cluster.run_for_a_while();
    }
    cluster.check_rows();
    cluster.wait_until_trimmed();
  }
}

// The old cluster keeps its clients, and has the time to consolidate, trim and open new streams.
TEST(DisklessRestore, FencesAnOldClusterThatStillWrites) {
  for (const uint64_t seed : seeds(2, 40)) {
    RestoredCluster cluster(seed);
    cluster.start_load();
    // With odd seeds, its leaders cannot read their seals, and so keep leading.
    cluster.store.travel_time = [seed](const std::string& method, const std::string& uri) {
      return seed % 2 == 1 && method == "GET" && uri.contains("/seal-") ? 24h : 0h;
    };
    // A restore can fail if a file is replaced while it reads, and is then repeated.
    auto plan = cluster.take_over();
    for (int i = 0; i < 5 && !plan.ok(); ++i) plan = cluster.take_over();
    cluster.world.run_for(5s);
    cluster.destroy_all();
    cluster.store.travel_time = nullptr;
    cluster.start_from(plan);
    cluster.check_rows();
  }
}

TEST(DisklessRestore, HasTheSchemaOfEachAcknowledgedBatch) {
  RestoredCluster cluster(seeds(1, 1).front());
  const model::TableBucket bucket = cluster.create("log", 1).front();
  cluster.append(bucket);
  cluster.world.fabric().cut("coordinator", SimObjectStore::kMachine);
  EXPECT_TRUE(cluster.add_column("log").ok());
  const DisklessCluster::Batch batch = cluster.next_batch(bucket, 0, model::SchemaId(2));
  EXPECT_EQ(cluster.send(batch).code(), ErrorCode::kRequestTimeOut);
  cluster.world.fabric().heal("coordinator", SimObjectStore::kMachine);
  cluster.deliver(batch);
  cluster.destroy_all();
  cluster.start_from(cluster.take_over());
  EXPECT_NE(
      cluster.servers.metadata().tree().find(model::node_paths::schema({"sim", "log"}, model::SchemaId(2))),
      nullptr);
  cluster.check_rows();
}

TEST(DisklessRestore, NeedsTheOperatorToAcceptAMissingObject) {
  RestoredCluster cluster(seeds(1, 1).front(), {.consolidation_interval = "1 h"});
  const model::TableBucket bucket = cluster.create("log", 1).front();
  cluster.append(bucket, 5);
  cluster.destroy_all();
  const std::string lost = cluster.objects().at(2);
  cluster.run(cluster.files().remove(cluster.loop(), lost)).value();
  const auto refused = cluster.take_over();
  ASSERT_EQ(refused.code(), ErrorCode::kCorruptRecord);
  EXPECT_THAT(refused.error().message, ::testing::HasSubstr(lost));
  cluster.start_from(cluster.take_over(true));
  cluster.inspector.read_all(Loss::kUnsynced);
  EXPECT_EQ(cluster.history.known_end(bucket), model::Offset(2));
}

}  // namespace
}  // namespace strom::sim
