// All servers die, and return late and in any order, some with an old or empty disk. Every acknowledged row
// that a disk or the remote log has must return, with or without a restore of the metadata.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/file_faults.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class LateServers : public DisklessCluster {
 public:
  explicit LateServers(uint64_t seed)
      : DisklessCluster(seed, {.server = {.segment_bytes = seed % 4 < 2 ? "1kb" : "1mb",
                                          .options = {{"log.replica.min-in-sync-replicas-number",
                                                       seed % 2 == 0 ? "1" : "2"}}}}),
        bucket_(create_replicated("t").front()) {
    append_some();
    for (int32_t id = 0; id < 3; ++id) {
      server(id).stop().value();
      old_disks_[id] = copy_files(server(id), kDataDir);
      append_some();
      server(id).start().value();
      await_replicas();
    }
    append_some();
    world.run_for(3s);
  }

  int32_t any_server() { return static_cast<int32_t>(world.random(0, 2)); }

  // Remote storage keeps an ISR without one follower, which then returns. The leader takes batches that no
  // other server gets, and its successor acknowledges fewer.
  void outdate_isr_and_diverge() {
    const int32_t deposed = leader(bucket_);
    SimServer& follower = server((deposed + 1) % 3);
    follower.stop().value();
    world.run_for(3s);
    store.begin_outage();
    follower.start().value();
    await_replicas();
    const auto machine = [&](int32_t step) { return server((deposed + step) % 3).machine().name(); };
    for (const int32_t step : {1, 2}) world.fabric().cut(machine(0), machine(step));
    std::vector<Batch> batches;
    for (int i = 0; i < 6; ++i) {
      begin_send(deposed, batches.emplace_back(next_batch(bucket_)));
      world.run_for(50ms);
    }
    server(deposed).crash(async::Crash::kProcess);
    for (size_t i = 0, count = world.random(1, 6); i < count; ++i) deliver(batches[i]);
    kill_all();
    for (const int32_t step : {1, 2}) world.fabric().heal(machine(0), machine(step));
    store.end_outage();
  }

  void kill_all() {
    replicas.read();
    std::vector all{&servers.coordinator(), &servers.standby(), &server(0), &server(1), &server(2)};
    std::erase_if(all, [](SimServer* one) { return !one->running(); });
    for (SimServer* one : all) one->kill(async::Crash::kProcess);
    for (SimServer* one : all) one->crash(async::Crash::kProcess);
    servers.metadata().expire_sessions();
  }

  void replace_disk(int32_t id) {
    replace_files(server(id), kDataDir, world.chance(0.7) ? old_disks_[id] : FileCopies());
  }

  void restore() {
    servers.metadata().tree() = {};
    const auto plan = take_over().value();
    const auto metadata = servers.metadata().connect(loop());
    run(server::backup::import_nodes(*metadata, {}, plan.nodes)).value();
    run(metadata->close()).value();
  }

  void start_late(const std::set<int32_t>& given_up, bool is_restored) {
    servers.coordinator().start().value();
    for (int32_t i = 0, first = any_server(); i < 3; ++i) {
      if (given_up.contains((first + i) % 3)) continue;
      if (i > 0 && world.chance(0.6)) world.run_for(50s);
      EXPECT_TRUE(!is_restored || leader(bucket_) < 0) << "a replica has not reported";
      server((first + i) % 3).start().value();
    }
    for (const int32_t id : given_up) {
      wait_for("the remedy",
               [&] { return health().contains(fmt::format("--without {} --accept-loss", id)); });
      const server::Services& services = servers.coordinator().server().services();
      const auto elect = [id](server::Home& home) {
        return home.salvage->elect_without({model::ServerId(id)});
      };
      EXPECT_EQ(sim::run(world, services.loop(), services.home(elect)).value(), 1U);
      server(id).start().value();
    }
    await_replicas();
    inspector.read_all(Loss::kNothing);
    replicas.read();
  }

 private:
  SimServer& server(int32_t id) { return servers.tablet_server(id); }
  void append_some() { append(bucket_, static_cast<int>(world.random(1, 12))); }
  void await_replicas() {
    wait_for("equal replicas", [&] { return replicas.all_same(); });
  }

  const model::TableBucket bucket_;
  std::map<int32_t, FileCopies> old_disks_;
};

TEST(LateServers, ARestoreKeepsEveryRowThatADiskHas) {
  for (const uint64_t seed : seeds(24, 1000)) {
    SCOPED_TRACE(run_again(seed));
    LateServers cluster(seed);
    if (cluster.world.chance(0.6)) cluster.outdate_isr_and_diverge();
    cluster.kill_all();
    for (int32_t id = 0; id < 3; ++id) {
      if (cluster.world.chance(0.4)) cluster.replace_disk(id);
    }
    std::set<int32_t> given_up;
    if (cluster.world.chance(0.25)) given_up.insert(cluster.any_server());
    cluster.replicas.expect_survivors(given_up);
    cluster.restore();
    cluster.start_late(given_up, true);
  }
}

TEST(LateServers, ARestartWithOneOldDiskKeepsEveryRow) {
  for (const uint64_t seed : seeds(8, 400)) {
    SCOPED_TRACE(run_again(seed));
    LateServers cluster(seed);
    cluster.kill_all();
    cluster.replace_disk(cluster.any_server());
    cluster.start_late({}, false);
  }
}

}  // namespace
}  // namespace strom::sim
