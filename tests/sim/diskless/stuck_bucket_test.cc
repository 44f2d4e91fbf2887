// One bucket cannot upload its segments, while another bucket of the same stream can.
#include <gtest/gtest.h>

#include "remote/wal/stream.h"
#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

struct StuckBucketScenario {
  explicit StuckBucketScenario(uint64_t seed)
      : cluster(seed, {.servers = 2, .server = {.shards = 2}}), stuck(cluster.create("stuck", 1).front()) {
    const auto others = cluster.create("sound", 2);
    sound = others[cluster.leader(others[0]) == cluster.leader(stuck) ? 0 : 1];
    cluster.audit({stuck, sound});
    write_for(2s);
    cluster.store.travel_time = [](const std::string& method, const std::string& uri) {
      return method == "PUT" && uri.contains("root/log/sim/stuck") ? 24h : 0h;
    };
  }

  void write_for(async::Duration time, async::Duration pause = 300ms) {
    for (const auto end = cluster.world.now() + time; cluster.history.ok() && cluster.world.now() < end;) {
      cluster.append(stuck);
      cluster.append(sound);
      cluster.world.run_for(pause);
      cluster.step();
    }
  }

  void heal() {
    cluster.store.travel_time = nullptr;
    cluster.check_rows();
    cluster.wait_until_trimmed();
  }

  DisklessCluster cluster;
  model::TableBucket stuck;
  model::TableBucket sound;
};

TEST(StuckBucket, HoldsNoOldObjectsAndSurvivesAFailover) {
  for (const uint64_t seed : seeds(2, 40)) {
    StuckBucketScenario test(seed);
    DisklessCluster& cluster = test.cluster;
    for (int round = 0; round < 2; ++round) {
      test.write_for(2s);
      const std::string newest = cluster.objects().back();
      cluster.wait_for("the deletion of " + newest, [&] {
        test.write_for(1s);
        return cluster.store.find(newest) == nullptr;
      });
    }
    test.write_for(std::chrono::milliseconds(cluster.world.random(0, 6000)));
    DisklessCluster::destroy(cluster.server_of(test.stuck));
    test.write_for(1s);
    test.heal();
  }
}

TEST(StuckBucket, OthersLeaveTheStreamThatItsEndedTermHolds) {
  StuckBucketScenario test(seeds(1, 1).front());
  DisklessCluster& cluster = test.cluster;
  test.write_for(2s);
  const std::string stream = cluster.tail(test.sound).spans.back().stream;
  remote::wal::Seal seal;
  seal.add({test.stuck, cluster.tail(test.stuck).last_epoch()});
  const remote::wal::Stream files({cluster.files(), cluster.loop()}, stream);
  ASSERT_TRUE(cluster.run(files.seal(seal)).ok());
  test.write_for(50s, 3s);
  cluster.wait_for("a new stream", [&] {
    test.write_for(1s, 3s);
    return cluster.tail(test.sound).spans.front().stream != stream;
  });
  test.heal();
}

}  // namespace
}  // namespace strom::sim
