// The servers' side of stalls: when they probe, step down, pause replication, resign and are ready.
// Times are virtual.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "kafka/messages/metadata.h"
#include "tests/sim/kafka_line.h"
#include "tests/sim/seeds.h"
#include "tests/sim/stalls/stall_cluster.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

// Three tablet servers with one shard each and two coordinators, without any writer.
class StallProbes : public ::testing::Test {
 public:
  StallProbes() {
    set_up_logging();
    store_.before_write = [this](const std::string&, const std::string& uri) {
      probes_ += uri.contains(".strom-probe");
    };
    history_.set_slow_until(async::Instant::never());
    cluster_.metadata().set_session_time(10s);
    cluster_.start().value();
    cluster_.standby().start().value();
    world_.run_for(2s);
  }

  ~StallProbes() override {
    for (const StallFault fault : kStallFaults) set_fault(2, fault, false);
    inspector_.close();
    EXPECT_TRUE(cluster_.stop().ok());
  }

  void set_fault(int32_t host, StallFault fault, bool active) {
    set_stall_fault(world_, cluster_, host, fault, active);
  }
  size_t leaders_on(int32_t server) {
    return cluster_.tablet_server(server).server().services().tablet().replicas.counts().leaders;
  }
  bool is_ready(SimServer& process) {
    async::EventLoop& loop = process.server().services().loop();
    return run(world_, loop, process.server().check_ready(loop)).ok();
  }

  async::SimWorld world_{1};
  History history_{world_};
  SimObjectStore store_{world_};
  ServerSettings settings_{.replication_factor = 3,
                           .flush_interval = "20 s",
                           .object_store = &store_,
                           .kafka = true,
                           .writes_descriptors = true,
                           .options = {{"strom.stall.timeout", "10 s"}}};
  SimCluster cluster_{world_, 3, settings_};
  Inspector inspector_{world_, history_, &cluster_};
  size_t probes_ = 0;
};

TEST_F(StallProbes, TheStoreIsProbedOnlyDuringTrouble) {
  inspector_.client().set_table_properties({{"table.storage", "object"}});
  inspector_.create({"sim", "t"}, 3);
  world_.run_for(5s);
  probes_ = 0;
  world_.run_for(1min);
  EXPECT_EQ(probes_, 0U);
  set_fault(0, StallFault::kNoStore, true);
  world_.run_for(40s);
  EXPECT_GT(probes_, 0U);
  EXPECT_EQ(cluster_.leading_coordinator(), "standby");
  set_fault(0, StallFault::kNoStore, false);
  probes_ = 0;
  world_.run_for(30s);
  EXPECT_EQ(probes_, 0U);
  for (const std::string& uri : store_.uris_under("s3://bucket/root"))
    EXPECT_FALSE(uri.contains(".strom-probe")) << uri;
}

TEST_F(StallProbes, DisklessBucketsLeaveAServerThatCannotOpenThem) {
  set_fault(2, StallFault::kNoStore, true);
  SimClient& client = inspector_.client();
  client.set_table_properties({{"table.storage", "object"}});
  (void)run(world_, client.loop(), client.create_table({"fluss", "t"}, 6, false));  // It may time out.
  EXPECT_TRUE(world_.run_until([&] { return leaders_on(0) + leaders_on(1) == 6; }, 20s));
}

// There are more buckets than a server changes the roles of at a time, and closing a KV store hangs.
TEST_F(StallProbes, AllLeadersOfAnIdleHangingDiskStepDown) {
  inspector_.create_keyed({"fluss", "t"}, 90);
  world_.run_for(2s);
  ASSERT_EQ(leaders_on(2), 30U);
  set_fault(2, StallFault::kHangingDisk, true);
  world_.run_for(15s);
  EXPECT_EQ(leaders_on(2), 0U);
  EXPECT_EQ(leaders_on(0) + leaders_on(1), 90U);
  EXPECT_FALSE(is_ready(cluster_.tablet_server(2)));
  set_fault(2, StallFault::kHangingDisk, false);
  world_.run_for(5s);
  EXPECT_TRUE(is_ready(cluster_.tablet_server(2)));
}

TEST_F(StallProbes, ADeposedServerRefusesMetadataUntilItIsUpdated) {
  inspector_.create({"sim", "t"}, 60);
  world_.run_for(2s);
  KafkaLine line(world_, "kafka-client");
  SimClient client(world_, "fluss-client", "server-2");
  for (const bool is_cut : {true, false}) {
    set_fault(2, StallFault::kCoordinatorLink, is_cut);
    world_.run_for(15s);
    EXPECT_EQ(leaders_on(2), 0U);
    EXPECT_EQ(line.call<kafka::MetadataResponse>("server-2", 9, kafka::MetadataRequest()).ok(), !is_cut);
    EXPECT_EQ(run(world_, client.loop(), client.buckets({{"sim", "t"}, std::nullopt})).code(),
              is_cut ? ErrorCode::kNetwork : ErrorCode::kNone);
    EXPECT_EQ(is_ready(cluster_.tablet_server(2)), !is_cut);
  }
  run(world_, client.loop(), client.close());
}

TEST_F(StallProbes, ACutOffServerThatLedNothingRefusesMetadata) {
  ASSERT_EQ(leaders_on(2), 0U);
  KafkaLine line(world_, "kafka-client");
  for (const bool is_cut : {true, false}) {
    set_fault(2, StallFault::kCoordinatorLink, is_cut);
    world_.run_for(18s);
    EXPECT_EQ(line.call<kafka::MetadataResponse>("server-2", 9, kafka::MetadataRequest()).ok(), !is_cut);
  }
}

TEST_F(StallProbes, LeadersStayWhileNoCoordinatorRuns) {
  inspector_.create({"sim", "t"}, 3);
  world_.run_for(2s);
  ASSERT_TRUE(cluster_.standby().stop().ok() && cluster_.coordinator().stop().ok());
  world_.run_for(30s);
  for (int32_t server = 0; server < 3; ++server) {
    EXPECT_EQ(leaders_on(server), 1U);
    EXPECT_FALSE(cluster_.tablet_server(server).server().services().tablet().has_stale_metadata);
    EXPECT_TRUE(is_ready(cluster_.tablet_server(server)));
  }
}

TEST_F(StallProbes, AResigningCoordinatorSkipsAStandbyWithTheSameFault) {
  settings_.machine = "third";
  settings_.roles = {.coordinator = true, .tablet_server = false};
  SimServer third(world_, settings_, &cluster_.metadata());
  ASSERT_TRUE(third.start().ok());
  const auto epoch = cluster_.coordinator().server().coordinator().state().epoch;
  for (const int32_t host : {0, 1}) set_fault(host, StallFault::kNoStore, true);
  world_.run_for(1min);
  EXPECT_TRUE(third.server().leads() && third.server().coordinator().state().epoch.value == epoch.value + 1);
  for (const int32_t host : {0, 1}) set_fault(host, StallFault::kNoStore, false);
  EXPECT_TRUE(cluster_.coordinator().stop().ok());
  EXPECT_TRUE(third.stop().ok());
  EXPECT_TRUE(world_.run_until([&] { return cluster_.standby().server().leads(); }, 10s));
}

TEST_F(StallProbes, WithoutAnySessionOnlyTheMajorityIsReady) {
  const auto set_outage = [this](auto change) {
    for (int32_t host = 0; host < 3; ++host) {
      for (const std::string& machine : machines_of_host(host))
        std::invoke(change, world_.fabric(), machine, metastore::SimMetastoreService::kMachine);
    }
    world_.run_for(30s);
  };
  set_outage(&async::SimFabric::cut);
  for (const bool is_cut : {true, false}) {
    set_fault(0, StallFault::kCoordinatorLink, is_cut);
    world_.run_for(1s);
    EXPECT_EQ(is_ready(cluster_.tablet_server(0)), !is_cut);
    EXPECT_TRUE(is_ready(cluster_.tablet_server(1)) && is_ready(cluster_.tablet_server(2)));
  }
  set_outage(&async::SimFabric::heal);
}

TEST(StallReplication, AFullFollowerFetchesOnlyWhileItsBucketNeedsIt) {
  StallCluster cluster(2, {.write_interval = 1s});  // This seed gives each server one shard.
  const auto log_end = [&] {
    const auto& replicas = cluster.servers.tablet_server(2).server().services().tablet().replicas;
    return replicas.find(cluster.replicated.front()).value()->log().end_offset();
  };
  cluster.set_fault(2, StallFault::kFullDisk, true);
  cluster.world.run_for(20s);
  const model::Offset paused_at = log_end();
  cluster.world.run_for(10s);
  EXPECT_EQ(log_end(), paused_at);
  cluster.servers.tablet_server(1).crash(async::Crash::kProcess);
  EXPECT_EQ(cluster.blocked_writers(cluster.world.now(), 20s), "");
  EXPECT_GT(log_end(), paused_at);
  EXPECT_TRUE(cluster.servers.tablet_server(1).start().ok());
}

}  // namespace
}  // namespace strom::sim
