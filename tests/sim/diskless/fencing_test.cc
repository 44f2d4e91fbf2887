// Changes of a diskless bucket's leader, step by step.
#include <gtest/gtest.h>

#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class DisklessFencing : public ::testing::Test, public DisklessCluster {
 protected:
  DisklessFencing() : DisklessCluster(seeds(1, 1).front(), {.server = {.preferred_leader_delay = "3 s"}}) {
    audit({bucket});
    append(bucket, 3);
  }

  void wait_for_successor() {
    wait_for("a new term", [this] {
      return model::wal_stream_owner(tail(bucket).spans.back().stream) != model::ServerId(first);
    });
  }

  const model::TableBucket bucket = create("log", 1).front();
  const int32_t first = leader(bucket);
};

TEST_F(DisklessFencing, PartitionedLeaderAcknowledgesNothingAfterTheSeal) {
  set_partitioned(first, true);
  wait_for_successor();
  const Batch batch = next_batch(bucket);
  EXPECT_EQ(await(begin_send(first, batch, 1)).code(), ErrorCode::kNotLeaderOrFollower);
  deliver(batch);
  set_partitioned(first, false);
  check_rows();
  wait_until_trimmed();
}

// The old leader lacks a batch, so the next one is out of sequence there. That error would be fatal.
TEST_F(DisklessFencing, DeposedLeaderReturnsNoSequenceError) {
  set_partitioned(first, true);
  wait_for_successor();
  append(bucket);
  EXPECT_EQ(await(begin_send(first, next_batch(bucket))).code(), ErrorCode::kNotLeaderOrFollower);
  set_partitioned(first, false);
}

TEST_F(DisklessFencing, LeaderPausedAcrossSealingAndTrimmingAcknowledgesNothing) {
  SimServer& paused = server_of(bucket);
  const Batch batch = next_batch(bucket);
  const Reply reply = begin_send(first, batch);
  world.run_for(5ms);
  paused.pause();
  set_partitioned(first, true);
  wait_for_successor();
  wait_until_trimmed();
  paused.resume();
  EXPECT_FALSE(await(reply).ok());
  // Only the coordinator can then delete the object that it has just written.
  destroy(paused);
  deliver(batch);
  check_rows();
  wait_until_trimmed();
}

// With nothing consolidated, the third leader finds an object in the first stream that the second did not.
TEST_F(DisklessFencing, TwoFailoversIgnoreAnObjectThatArrivedBetweenThem) {
  const std::string stream = tail(bucket).spans.back().stream;
  store.travel_time = [stream](const std::string& method, const std::string& uri) -> async::Duration {
    if (method != "PUT") return 0s;
    if (uri.contains("root/log/")) return 24h;
    return wal_object_name(uri) && uri.contains(stream) ? 6s : 0s;
  };
  const Batch late = next_batch(bucket);
  begin_send(first, late);
  world.run_for(200ms);
  destroy(server_of(bucket));
  deliver(late);
  append(bucket, 2);
  check_rows();
  const size_t before = objects().size();
  wait_for("the late object", [&] { return objects().size() > before; });
  destroy(server_of(bucket));
  append(bucket);
  EXPECT_EQ(tail(bucket).spans.size(), 3u);
  store.travel_time = nullptr;
  check_rows();
  wait_until_trimmed();
}

TEST_F(DisklessFencing, BucketReturnsToAServerWithAnEmptiedDisk) {
  destroy(server_of(bucket));
  append(bucket, 3);
  ASSERT_TRUE(servers.tablet_server(first).start().ok());
  wait_for("the return", [this] { return leader(bucket) == first; });
  append(bucket);
  check_rows();
  wait_for("health", [this] { return health().empty(); });
}

TEST_F(DisklessFencing, DropReleasesTheObjectsOfADeadServer) {
  wal.reset();
  store.begin_outage();
  destroy(server_of(bucket));
  wait_for("a new leader", [this] { return leader(bucket) != first; });
  EXPECT_TRUE(submit(coordinator::DropTable{{"sim", "log"}}).ok());
  EXPECT_FALSE(objects().empty());
  store.end_outage();
  wait_until_trimmed();
}

TEST(DisklessRetention, DeduplicationOutlivesAllSegments) {
  DisklessCluster cluster(seeds(1, 1).front(),
                          {.server = {.options = {{"log.retention.check-interval", "200 ms"}}}});
  const model::TableBucket bucket = cluster.create("log", 1, {{"table.log.ttl", "500 ms"}}).front();
  cluster.append(bucket, 3);
  const DisklessCluster::Batch last = cluster.next_batch(bucket);
  cluster.deliver(last);
  cluster.wait_until_trimmed();
  cluster.wait_for("the expiry", [&] {
    return std::ranges::none_of(cluster.store.uris_under("s3://bucket/root/log/"),
                                [](const std::string& uri) { return uri.ends_with(".log"); });
  });
  DisklessCluster::destroy(cluster.server_of(bucket));
  cluster.deliver(last);
  cluster.append(bucket);
  EXPECT_EQ(cluster.history.known_end(bucket), model::Offset(5));
}

}  // namespace
}  // namespace strom::sim
