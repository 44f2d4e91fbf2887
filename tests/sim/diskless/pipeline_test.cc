// Failovers of a leader that has many write-ahead objects in flight, or many in its stream.
#include <gtest/gtest.h>

#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

// The objects are stored out of order, so the successor finds gaps, and some arrive after it has listed them.
// Even seeds crash the leader, and odd ones depose it while it runs on. Half of them have failing requests.
TEST(DisklessPipeline, FailoverWithManyObjectsInFlightLosesAndRepeatsNothing) {
  for (const uint64_t seed : seeds(4, 60)) {
    DisklessCluster cluster(seed, DisklessCluster::pipelined());
    const DisklessCluster::Buckets buckets = cluster.create("log", 16);
    cluster.audit(buckets);
    const int32_t victim = cluster.leader(buckets.front());
    const bool has_errors = seed % 4 >= 2;
    const auto batches = cluster.fill_pipeline(buckets, has_errors);
    if (seed % 2 == 0) {
      DisklessCluster::destroy(cluster.servers.tablet_server(victim));
    } else {
      cluster.set_partitioned(victim, true);
    }
    cluster.wait_for("a successor", [&] { return cluster.leader(buckets.front()) != victim; });
    if (has_errors) cluster.store.end_errors();
    cluster.store.travel_time = nullptr;
    for (const DisklessCluster::Batch& batch : batches) cluster.deliver(batch);
    if (seed % 2 == 1) cluster.set_partitioned(victim, false);
    cluster.check_rows();
    cluster.wait_until_trimmed();
    if (HasFailure()) break;
  }
}

TEST(DisklessPipeline, FailoverReadsPacksAndTheTrimDeletesThem) {
  constexpr size_t kObjects = 200;
  DisklessSettings settings = DisklessCluster::pipelined();
  settings.consolidation_interval = "1 h";
  size_t reads = 0;
  DisklessCluster cluster(seeds(1, 1).front(), settings);
  const model::TableBucket bucket = cluster.create("log", 1).front();
  cluster.audit({bucket});
  cluster.append(bucket, kObjects);
  ASSERT_EQ(cluster.objects().size(), kObjects);
  const auto count_packs = [&cluster] {
    return std::ranges::count_if(cluster.store.uris_under(kWalDirectory),
                                 [](const std::string& uri) { return uri.contains("/pack-"); });
  };
  EXPECT_EQ(count_packs(), 3);
  cluster.store.travel_time = [&reads](const std::string& method, const std::string& uri) {
    if (method == "GET" && wal_object_name(uri)) ++reads;
    return 0s;
  };
  DisklessCluster::destroy(cluster.server_of(bucket));
  cluster.append(bucket);
  EXPECT_EQ(reads, kObjects % remote::wal::kPackObjects);
  cluster.check_rows();
  cluster.wait_for("the deletion of the packs", [&] { return count_packs() == 0; });
}

}  // namespace
}  // namespace strom::sim
