// A cluster that a restore elsewhere has superseded acknowledges no write, however long it was idle.
#include <gtest/gtest.h>

#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

TEST(WriteFence, NoWriteIsAcknowledgedAfterTheRestoreHasWaited) {
  for (const uint64_t seed : seeds(6, 100)) {
    DisklessCluster cluster(seed);
    const model::TableBucket bucket = cluster.create_replicated("t").front();
    cluster.append(bucket);
    cluster.world.run_for(std::chrono::seconds(cluster.world.random(2, 150)));
    // No coordinator tells the leader.
    cluster.servers.standby().stop().value();
    cluster.servers.coordinator().stop().value();
    cluster.take_over().value();
    cluster.world.run_for(server::kFenceCheckValidity);
    EXPECT_EQ(cluster.send(cluster.next_batch(bucket)).code(), ErrorCode::kStorage) << run_again(seed);
  }
}

TEST(WriteFence, AnIdleServerTakesWritesAtOnceAndInAnOutage) {
  DisklessCluster cluster(1);
  const model::TableBucket bucket = cluster.create_replicated("t").front();
  const auto time_of_write = [&] {
    const async::Instant began = cluster.world.now();
    EXPECT_TRUE(cluster.send(cluster.next_batch(bucket)).ok());
    return cluster.world.now() - began;
  };
  cluster.world.run_for(100s);
  EXPECT_LT(time_of_write(), 300ms);
  cluster.store.travel_time = [](const std::string&, const std::string&) -> async::Duration { return 20s; };
  cluster.world.run_for(100s);
  EXPECT_LT(time_of_write(), 2300ms);
  for (int i = 0; i < 150; ++i) {
    EXPECT_LT(time_of_write(), 300ms);
    cluster.world.run_for(300ms);
  }
  cluster.store.travel_time = nullptr;
}

}  // namespace
}  // namespace strom::sim
