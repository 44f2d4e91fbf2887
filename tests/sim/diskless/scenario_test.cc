// Diskless log and primary-key tables under seeded faults that overlap. History checks what the clients see,
// and WalAuditor what the store holds.
#include <gtest/gtest.h>

#include "tests/sim/diskless/diskless_cluster.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;
using enum ClusterFault;

DisklessSettings varied_settings(uint64_t seed, const std::vector<ClusterFault>& faults) {
  std::mt19937_64 random(seed);
  const auto one_of = [&](const std::vector<std::string>& values) {
    return values[random() % values.size()];
  };
  return {.servers = 3 + static_cast<int32_t>(random() % 2),
          .consolidation_interval = one_of({"700 ms", "2 s", "6 s"}),
          .all_may_lose_power = seed % 2 == 0,
          .server = {.shards = 1 + random() % 3,
                     .segment_bytes = one_of({"8kb", "1024m"}),
                     .fast_failover = random() % 5 != 0,
                     .preferred_leader_delay = one_of({"0 s", "1 s"}),
                     .options = {{"strom.wal.flush-interval", one_of({"20 ms", "100 ms", "250 ms"})},
                                 {"strom.wal.max-backlog", one_of({"32kb", "4gb"})},
                                 {"strom.stall.timeout", stall_timeout_for(faults)}}}};
}

// Odd seeds have a replicated table too. With even ones, all servers may lose their power at once.
class DisklessScenario {
 public:
  DisklessScenario(uint64_t seed, std::vector<ClusterFault> faults)
      : cluster_(seed, varied_settings(seed, faults)), faults_(std::move(faults)) {}

  void run() {
    start_clients();
    Writer doomed(world_, doomed_history_, 99, {create_doomed_table()}, &cluster_.servers);
    doomed.start();
    cluster_.store.travel_time = [&world = world_, most = world_.random(0, 40'000)](const auto&,
                                                                                    const auto&) {
      return std::chrono::microseconds(world.random(0, most));
    };
    for (int i = 0; i < 3 && cluster_.history.ok(); ++i) storm();
    cluster_.faults.finish();
    doomed.stop();
    cluster_.wait_for("the replicas", [this] {
      cluster_.faults.end_stall_verdicts();
      return cluster_.replicas.out_of_sync().empty();
    });
    cluster_.check_rows();
    cluster_.wait_until_trimmed();
    if (cluster_.history.ok()) EXPECT_GT(cluster_.wal->deletions(), 0u);
  }

 private:
  void start_clients() {
    auto buckets = cluster_.clients.start(cluster_.inspector, world_.seed() % 3 == 0);
    if (SchemaChanges* changes = cluster_.clients.schema_changes())
      changes->client().set_table_properties({{"table.storage", "object"}});
    buckets.push_back(cluster_.create("evolving", 1).front());
    evolving_ = &cluster_.clients.add_log({buckets.back()});
    if (world_.seed() % 2 == 1) cluster_.clients.add_log(cluster_.create_replicated("replicated"));
    cluster_.audit(buckets);
    cluster_.faults.set_clients(cluster_.clients.machines());
  }

  model::TableBucket create_doomed_table() {
    SimClient& client = cluster_.inspector.client();
    sim::run(world_, client.loop(), client.create_table(doomed_, 1, false)).value();
    return {sim::run(world_, client.loop(), client.table_id(doomed_)).value(), std::nullopt,
            model::BucketId(0)};
  }

  void storm() {
    cluster_.clients.rewind_a_reader();
    for (uint64_t i = world_.random(2, 6); i > 0; --i)
      cluster_.faults.add(faults_[world_.random(0, faults_.size() - 1)], 4s);
    const async::Instant end = world_.now() + std::chrono::milliseconds(world_.random(1'000, 7'000));
    while (cluster_.history.ok() && world_.now() < end) {
      cluster_.step();
      cluster_.faults.tend();
      operate();
    }
  }

  // Any of these requests may fail, and still take effect.
  void operate() {
    if (world_.chance(0.02) && cluster_.add_column("evolving").ok())
      evolving_->use_schema(model::SchemaId(++schema_));
    if (world_.chance(0.015)) (void)cluster_.drain(static_cast<int32_t>(world_.random(0, 2)));
    if (world_.chance(0.01)) (void)cluster_.submit(coordinator::DropTable{doomed_});
  }

  DisklessCluster cluster_;
  async::SimWorld& world_ = cluster_.world;
  const std::vector<ClusterFault> faults_;
  // This table is dropped under its writer, to which nothing is promised.
  const model::TablePath doomed_{"sim", "doomed"};
  History doomed_history_{world_};
  Writer* evolving_ = nullptr;
  int16_t schema_ = 1;
};

void run_diskless_seeds(const std::vector<ClusterFault>& faults) {
  for (const uint64_t seed : seeds(1, 60)) {
    if (!::testing::Test::HasFailure()) DisklessScenario(seed, faults).run();
  }
}

TEST(DisklessSimulation, DeposedLeadersAcknowledgeNothing) {
  run_diskless_seeds({kWrongVerdict, kWrongVerdict, kPause, kIsolation, kLateLink});
}

TEST(DisklessSimulation, LateRepeatedAndFailedRequestsLoseNothing) {
  run_diskless_seeds({kStoreErrors, kStoreErrors, kStoreOutage, kStoreUnreachable, kWrongVerdict, kKill});
}

TEST(DisklessSimulation, DisksAreOnlyACache) {
  run_diskless_seeds({kPowerLoss, kPowerLoss, kEmptiedDisk, kRemovedFiles, kBrokenDisk, kRestart, kKill});
}

TEST(DisklessSimulation, StallVerdictsLoseNothing) {
  run_diskless_seeds({kStall, kStall, kStall, kStoreErrors, kKill});
}

TEST(DisklessSimulation, ManySeeds) {
  for (SeedsFor seeds(3s, 5min); const auto seed = seeds.next();) {
    std::vector faults = {kKill,        kPowerLoss,        kRestart,
                          kPause,       kCutLink,          kLateLink,
                          kIsolation,   kWrongVerdict,     kSlowDisk,
                          kBrokenDisk,  kEmptiedDisk,      kStoreErrors,
                          kStoreOutage, kStoreUnreachable, kCrashAtStoreRequest};
    if (*seed % 5 < 2) faults.insert(faults.end(), 5, kStall);
    DisklessScenario(*seed, faults).run();
    if (HasFailure()) break;
  }
}

// Fails a leader over, and crashes the sender of a later request to the store. Returns false if the
// recovery, further writes, their consolidation and the last trim took fewer requests.
bool crash_during_failover(uint64_t seed, uint64_t step) {
  DisklessCluster cluster(seed, {.consolidation_interval = "500 ms"});
  const model::TableBucket log = cluster.create("log", 1).front();
  const model::TableBucket keyed = cluster.inspector.create_keyed({"sim", "keyed"}, 1).at(0);
  cluster.audit({log, keyed});
  cluster.clients.add_log({log});
  cluster.clients.add_keyed({keyed});
  cluster.world.run_for(1s);
  const model::TableBucket& victim = seed % 2 == 0 ? log : keyed;
  cluster.faults.crash_at_store_request(step, cluster.world.chance(0.5));
  cluster.server_of(victim).kill(async::Crash::kPowerLoss);
  const model::Offset end = cluster.history.known_end(victim);
  cluster.wait_for("further writes", [&] { return cluster.history.known_end(victim) > end + 5; });
  cluster.clients.finish();
  cluster.wait_for("the crash", [&] { return cluster.store.faults() > 0 || cluster.objects().empty(); });
  cluster.store.set_crash_point(std::nullopt);
  cluster.faults.finish();
  cluster.check_rows();
  cluster.wait_until_trimmed();
  return cluster.store.faults() > 0;
}

TEST(DisklessSimulation, CrashAtEachStoreRequestLosesNothing) {
  constexpr uint64_t kStride = 11;  // Twice as many seeds cover each step for both kinds of table.
  for (const uint64_t seed : seeds(1, 2 * kStride)) {
    uint64_t step = seed % kStride;
    while (crash_during_failover(seed, step) && !HasFailure()) step += kStride;
    ASSERT_FALSE(HasFailure()) << "step " << step;
    EXPECT_GT(step, 3 * kStride);
  }
}

}  // namespace
}  // namespace strom::sim
