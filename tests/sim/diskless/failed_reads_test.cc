// Reads of the disk and of the object store fail during a recovery or a restore. There is one tablet server,
// so no other replica can hide a loss. No file is damaged, so nothing may be discarded or set aside.
#include <gtest/gtest.h>

#include "async/sim_disk.h"
#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/file_faults.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class FailingReads : public DisklessCluster {
 public:
  FailingReads(uint64_t seed, bool is_diskless)
      : DisklessCluster(seed, {.servers = 1,
                               .consolidation_interval = "2 s",
                               .server = {.segment_bytes = "4kb",
                                          .sync_before_ack = true,
                                          .options = {{"default.replication.factor", "1"},
                                                      {"log.replica.min-in-sync-replicas-number", "1"},
                                                      {"kv.snapshot.interval", "1 s"}}}}) {
    const std::map<std::string, std::string> storage{
        {"table.storage", is_diskless ? "object" : "replicated"}};
    clients.add_log(create("log", 1, storage));
    inspector.client().set_table_properties(storage);
    clients.add_keyed(inspector.create_keyed({"sim", "keyed"}, 1));
    world.run_for(std::chrono::milliseconds(world.random(2'500, 4'000)));
    clients.finish();
  }

  SimServer& tablet() { return servers.tablet_server(0); }

  void kill_all() {
    for (SimServer* one : {&tablet(), &servers.standby(), &servers.coordinator()}) {
      if (one->running()) one->crash(async::Crash::kProcess);
    }
    servers.metadata().expire_sessions();
  }

  // Each call of this kind, such as "failed to stat", fails with that chance.
  void fail_disk(std::string_view kind, double chance, bool may_replace_cache) {
    tablet().machine().disk_image().fails = [=, this](std::string_view what, const std::string& path) {
      const bool is_rows = path.ends_with("/log-0") || path.ends_with("/kv-0") || path.ends_with("/db");
      if (is_rows && !may_replace_cache && (what == "failed to rename" || what == "failed to remove"))
        history.violated("{} was discarded after '{}'", path, kind);
      // That file is being written, and a cache without it is rightly replaced.
      const bool fails = what == kind && !path.ends_with(".writer_snapshot.tmp") && world.chance(chance);
      failures += fails ? 1 : 0;
      return fails;
    };
  }

  // Each read whose URI contains `part` gets the status with that chance.
  void fail_store(std::string_view part, int status, double chance) {
    store.read_status = [=, this](const std::string& uri) {
      if (!uri.contains(part) || !world.chance(chance)) return 0;
      ++failures;
      return status;
    };
  }

  // The operator accepts any loss, and repeats a restore that has failed once the store works.
  void restore() {
    servers.metadata().tree() = {};
    auto plan = take_over(true);
    if (!plan.ok()) {
      auto faults_of_store = std::exchange(store.read_status, nullptr);
      plan = take_over();
      store.read_status = std::move(faults_of_store);
    }
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    const auto metadata = servers.metadata().connect(loop());
    run(server::backup::import_nodes(*metadata, {}, plan->nodes)).value();
    run(metadata->close()).value();
  }

  // A server may refuse to start.
  void try_to_recover(async::Duration time) {
    if (servers.coordinator().start().ok() && tablet().start().ok()) world.run_for(time);
    kill_all();
  }

  void heal_and_check() {
    store.read_status = nullptr;
    tablet().machine().disk_image().fails = nullptr;
    servers.start().value();
    check_rows();
    EXPECT_FALSE(health().contains("rows_set_aside")) << health();
  }

  int failures = 0;
};

TEST(FailedReads, OfTheDiskDiscardNothing) {
  constexpr std::array kCalls{"failed to stat", "failed to list", "failed to open", "failed to read",
                              "failed to get the size of"};
  for (const uint64_t seed : seeds(20, 1000)) {
    SCOPED_TRACE(run_again(seed));
    const bool is_diskless = seed % 2 == 0;
    const bool restores = seed % 4 < 2;
    FailingReads cluster(seed, is_diskless);
    // Only a graceful shutdown leaves a cache that is certain to be usable, and a KV store with files.
    const bool is_graceful = cluster.world.chance(0.6);
    if (is_graceful) cluster.tablet().stop().value();
    cluster.kill_all();
    if (restores) cluster.restore();
    for (const double chance : {0.5, 0.2, 0.1, 0.1, 0.05, 0.05, 0.02}) {
      cluster.fail_disk(kCalls[seed % kCalls.size()], chance, is_diskless && (restores || !is_graceful));
      cluster.try_to_recover(1500ms);
    }
    EXPECT_GT(cluster.failures, 0);
    cluster.heal_and_check();
  }
}

// A seed takes ten statuses. The first 30 seeds have each status on one kind of read, and 240 have each on
// all.
TEST(FailedReads, OfTheStoreLoseNothingWithAnyStatus) {
  constexpr std::array kReads{"/wal/",    ".manifest",     ".log",      "/_METADATA",
                              "/shared/", "/descriptors/", "list-type", "root"};
  for (const uint64_t seed : seeds(30, 720)) {
    SCOPED_TRACE(run_again(seed));
    const bool is_diskless = (seed + seed / 240) % 3 != 0;
    FailingReads cluster(seed, is_diskless);
    cluster.kill_all();
    for (uint64_t i = 0; i < 10 && !HasFailure(); ++i) {
      const uint64_t status = 300 + seed % 30 * 10 + i;
      cluster.fail_store(kReads[(status + seed / 30) % kReads.size()], static_cast<int>(status),
                         cluster.world.chance(0.5) ? 1 : 0.3);
      if (is_diskless && cluster.world.chance(0.7)) replace_files(cluster.tablet(), kDataDir, {});
      if (cluster.world.chance(0.5)) cluster.restore();
      cluster.try_to_recover(1500ms);
    }
    EXPECT_GT(cluster.failures, 0);
    cluster.heal_and_check();
  }
}

}  // namespace
}  // namespace strom::sim
