// What diskless tables use: traffic between servers, requests to the store, and memory during an outage.
#include <gmock/gmock.h>

#include "async/sim_net.h"
#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

size_t local_log_bytes(SimServer& server, const std::string& table) {
  size_t bytes = 0;
  for (const auto& [path, content] : copy_files(server, kDataDir)) {
    if (path.contains("/sim/" + table) && path.ends_with(".log")) bytes += content.size();
  }
  return bytes;
}

TEST(DisklessResources, WritesMovesAndFailoversNeedNoLinkBetweenTabletServers) {
  DisklessCluster cluster(seeds(1, 1).front());
  for (int id = 0; id < 3; ++id)
    cluster.world.fabric().cut(fmt::format("server-{}", id), fmt::format("server-{}", (id + 1) % 3));
  const model::TableBucket bucket = cluster.create("events", 1).front();
  cluster.audit({bucket});
  cluster.append(bucket, 5);
  const int32_t first = cluster.leader(bucket);
  for (int32_t id = 0; id < 3; ++id)
    EXPECT_EQ(local_log_bytes(cluster.servers.tablet_server(id), "events") > 0, id == first);
  EXPECT_TRUE(cluster.drain(first).ok());
  cluster.wait_for("the move",
                   [&] { return local_log_bytes(cluster.servers.tablet_server(first), "events") == 0; });
  cluster.append(bucket, 5);
  DisklessCluster::destroy(cluster.server_of(bucket));
  cluster.append(bucket, 5);
  cluster.check_rows();
}

// Returns the number of PUTs in two seconds, during which each bucket gets a batch every 100 ms.
int count_puts(int32_t bucket_count) {
  int puts = 0;
  DisklessCluster cluster(seeds(1, 1).front(),
                          {.servers = 1,
                           .consolidation_interval = "1 h",
                           .server = {.shards = 2, .options = {{"strom.wal.flush-interval", "250 ms"}}}});
  const auto buckets = cluster.create("events", bucket_count);
  cluster.append(buckets.front());
  cluster.world.run_for(5s);
  cluster.store.travel_time = [&puts](const std::string& method, const std::string& uri) {
    if (method == "PUT" && uri.starts_with(kWalDirectory)) ++puts;
    return 0s;
  };
  std::vector<DisklessCluster::Reply> replies;
  for (int round = 0; round < 20; ++round) {
    for (const auto& bucket : buckets) replies.push_back(cluster.begin_send(0, cluster.next_batch(bucket)));
    cluster.world.run_for(100ms);
  }
  for (const auto& reply : replies) EXPECT_TRUE(cluster.await(reply).ok());
  const int busy = puts;
  cluster.world.run_for(10s);
  EXPECT_EQ(puts, busy) << "an idle server writes";
  return busy;
}

TEST(DisklessResources, PutsDoNotDependOnTheNumberOfBucketsAndStopWhenIdle) {
  EXPECT_EQ(count_puts(1), 9);
  EXPECT_EQ(count_puts(50), 9);
}

TEST(DisklessResources, OutageBoundsTheBufferAndSparesReplicatedTables) {
  constexpr size_t kBatchBytes = 32 << 10;
  constexpr size_t kLimit = (1 << 20) / 8 * 3;
  DisklessCluster cluster(seeds(1, 1).front(), {.server = {.options = {{"strom.memory.requests", "1mb"}}}});
  const model::TableBucket replicated = cluster.create_replicated("replicated").front();
  const auto buckets = cluster.create("events", 3);
  const model::TableBucket bucket = *std::ranges::find(buckets, cluster.leader(replicated),
                                                       [&](const auto& one) { return cluster.leader(one); });
  cluster.audit(buckets);
  cluster.append(bucket);
  cluster.store.begin_outage();
  std::vector<DisklessCluster::Batch> refused;
  for (size_t sent = 0; sent < 2 * kLimit; sent += kBatchBytes) {
    const DisklessCluster::Batch batch = cluster.next_batch(bucket, kBatchBytes);
    const ErrorCode code = cluster.send(batch).code();
    EXPECT_EQ(code, sent < kLimit ? ErrorCode::kRequestTimeOut : ErrorCode::kNotEnoughReplicas);
    if (code == ErrorCode::kNotEnoughReplicas) refused.push_back(batch);
    EXPECT_TRUE(cluster.send(cluster.next_batch(replicated)).ok());
  }
  EXPECT_LT(local_log_bytes(cluster.server_of(bucket), "events"), kLimit + kBatchBytes);
  EXPECT_THAT(cluster.health(), ::testing::HasSubstr("wal_failing"));
  cluster.store.end_outage();
  for (const auto& batch : refused) cluster.deliver(batch);
  cluster.check_rows();
  EXPECT_THAT(cluster.health(), ::testing::Not(::testing::HasSubstr("wal_failing")));
}

// The diskless buckets of the dead server wait for the store, and must not hold up later control requests.
TEST(DisklessResources, ReplicatedTablesFailOverAndAreCreatedDuringAnOutage) {
  DisklessCluster cluster(seeds(1, 1).front(), {.servers = 4});
  const model::TableBucket replicated = cluster.create_replicated("replicated").front();
  const auto buckets = cluster.create("events", 12);
  cluster.audit(buckets);
  for (const auto& bucket : buckets) cluster.append(bucket);
  cluster.append(replicated);
  cluster.store.begin_outage();
  const async::Instant began = cluster.world.now();
  cluster.server_of(replicated).crash(async::Crash::kProcess);
  cluster.append(replicated);
  cluster.append(cluster.create_replicated("later").front());
  EXPECT_LT((cluster.world.now() - began) / 1s, 15);
  cluster.store.end_outage();
  cluster.check_rows();
}

}  // namespace
}  // namespace strom::sim
