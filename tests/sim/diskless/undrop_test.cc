// A dropped diskless table keeps no write-ahead object, so its rows must reach the remote log first.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class DroppingCluster : public DisklessCluster {
 public:
  using DisklessCluster::DisklessCluster;

  Status drop() { return ask(inspector.client().drop_and_keep({"sim", "log"})); }
  Status undrop(const model::TableBucket& bucket, bool accept_loss) {
    return ask(inspector.client().undrop_table({"sim", "log"}, bucket.table, accept_loss));
  }
  void read(const model::TableBucket& bucket) {
    wait_for("a readable log", [&] { return ask(inspector.read_log(bucket, Loss::kNothing)).ok(); });
  }

 private:
  Status ask(async::Task<Status> request) {
    inspector.client().set_timeout(30s);
    return sim::run(world, inspector.client().loop(), std::move(request));
  }
};

TEST(DisklessUndrop, NeedsNeitherWriteAheadObjectsNorDisks) {
  for (const uint64_t seed : seeds(3, 100)) {
    DroppingCluster cluster(seed, {.consolidation_interval = seed % 2 == 0 ? "1 s" : "5 s"});
    const DisklessCluster::Buckets buckets = cluster.create("log", 3);
    for (const model::TableBucket& bucket : std::span(buckets).first(2)) cluster.append(bucket, 3);
    const DisklessCluster::Batch batch = cluster.next_batch(buckets[0]);
    const DisklessCluster::Reply reply = cluster.begin_send(cluster.leader(buckets[0]), batch);
    cluster.world.run_for(std::chrono::milliseconds(cluster.world.random(0, 120)));
    SimServer& leader = cluster.server_of(buckets[0]);
    ASSERT_TRUE(cluster.drop().ok()) << run_again(seed);
    const bool acknowledged = cluster.await(reply).ok();
    cluster.wait_until_trimmed();
    DisklessCluster::destroy(leader);
    if (seed % 3 != 0) leader.start().value();
    const Status undropped = cluster.undrop(buckets[0], false);
    ASSERT_TRUE(undropped.ok()) << undropped.error().message << "; " << run_again(seed);
    if (!acknowledged) cluster.deliver(batch);
    for (const model::TableBucket& bucket : buckets) {
      cluster.append(bucket);
      cluster.read(bucket);
      EXPECT_EQ(cluster.servers.leadership(bucket)->loss_epoch, model::LeaderEpoch(-1));
    }
  }
}

TEST(DisklessUndrop, NeedsTheOperatorIfTheRowsWereNotUploaded) {
  DroppingCluster cluster(seeds(1, 1).front(), {.servers = 1, .consolidation_interval = "1 h"});
  const model::TableBucket bucket = cluster.create("log", 1).front();
  cluster.append(bucket, 3);
  cluster.world.fabric().cut("server-0", SimObjectStore::kMachine);
  ASSERT_TRUE(cluster.drop().ok());
  cluster.world.fabric().heal("server-0", SimObjectStore::kMachine);
  EXPECT_EQ(cluster.undrop(bucket, false).code(), ErrorCode::kIneligibleReplica);
  ASSERT_TRUE(cluster.undrop(bucket, true).ok());
  EXPECT_GE(cluster.servers.leadership(bucket)->loss_epoch, model::LeaderEpoch(0));
  cluster.wait_for("a leader that has kept the lost rows", [&] {
    const std::string issues = cluster.health();
    return issues.starts_with("rows_set_aside") && std::ranges::count(issues, '\n') == 1;
  });
}

TEST(DisklessUndrop, FencesALeaderThatMissedTheDrop) {
  DroppingCluster cluster(seeds(1, 1).front());
  const model::TableBucket bucket = cluster.create("log", 1).front();
  const int32_t deposed = cluster.leader(bucket);
  cluster.append(bucket);
  cluster.wait_until_trimmed();
  cluster.set_partitioned(deposed, true);
  const coordinator::KeepDropped keep{.expires = model::Timestamp(INT64_MAX)};
  ASSERT_TRUE(cluster.submit(coordinator::DropTable{.path = {"sim", "log"}, .keep = keep}).ok());
  ASSERT_TRUE(cluster.undrop(bucket, true).ok());
  cluster.wait_for("another leader", [&] {
    const auto owner = model::wal_stream_owner(cluster.tail(bucket).spans.back().stream);
    return owner && owner->value != deposed;
  });
  const DisklessCluster::Batch batch = cluster.next_batch(bucket);
  EXPECT_FALSE(cluster.await(cluster.begin_send(deposed, batch)).ok());
  cluster.set_partitioned(deposed, false);
  cluster.deliver(batch);
  cluster.read(bucket);
}

}  // namespace
}  // namespace strom::sim
