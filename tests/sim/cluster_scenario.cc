#include "tests/sim/cluster_scenario.h"

#include <algorithm>
#include <array>

namespace strom::sim {

using async::Duration;
using async::Instant;
using model::ServerId;
using namespace std::chrono_literals;

namespace {

// From the last fault on.
constexpr Duration kInSyncWithin = 30s;
// The coordinator hears that a fault has ended only from the poll after a successful probe.
constexpr Duration kVerdictsWithin = 4s;
constexpr Duration kSameWithin = 10s;
constexpr Duration kFilesGoneWithin = 60s;

int32_t servers(const ClusterSettings& settings) { return 3 + static_cast<int32_t>(settings.seed % 3); }

// Some runs have no fetch sessions, and some have room for only a few.
const char* fetch_session_memory(uint64_t seed) {
  if (seed % 13 == 3) return "0";
  return seed % 13 == 4 || seed % 13 == 9 ? "4kb" : "64mb";
}

ServerSettings server_settings(const ClusterSettings& settings, SimObjectStore* store) {
  const char* usual_segment_bytes = settings.seed % 4 == 0 ? "8kb" : "1024m";
  if (store != nullptr) usual_segment_bytes = "4kb";
  const size_t many = settings.seed % 14 == 0 ? 32 : 8;
  return {.shards = settings.seed % 7 == 0 ? many : 1 + settings.seed % 2,
          .segment_bytes = settings.file_faults ? "1kb" : usual_segment_bytes,
          .sync_before_ack = settings.sync_before_ack,
          .min_in_sync = settings.min_in_sync,
          .replication_factor = 3,
          .max_lag = "3 s",
          .fetch_bytes = settings.seed % 5 == 0 ? "200b" : "1mb",
          .object_store = store,
          .fast_failover = settings.session_time > 2s || settings.seed % 7 != 0,
          .preferred_leader_delay = settings.seed % 2 == 0 ? "1 s" : "0 s",
          .options = {{"strom.stall.timeout", stall_timeout_for(settings.faults)},
                      {"strom.memory.fetch-sessions", fetch_session_memory(settings.seed)}}};
}

// A verdict takes a server out of an ISR only once others are healthy, which may be after the last fault.
bool has_stall_verdict(SimCluster& cluster) {
  return std::ranges::any_of(std::array{&cluster.coordinator(), &cluster.standby()}, [](SimServer* one) {
    return one->responds() && one->server().leads() && !one->server().coordinator().state().stalls.empty();
  });
}

}  // namespace

ClusterScenario::ClusterScenario(const ClusterSettings& settings)
    : settings_(settings),
      world_(settings.seed),
      history_(world_),
      store_(settings.remote_storage ? std::make_unique<SimObjectStore>(world_) : nullptr),
      cluster_(world_, servers(settings), server_settings(settings, store_.get())),
      inspector_(world_, history_, &cluster_),
      clients_(world_, history_, &cluster_),
      auditor_(world_, history_, cluster_),
      faults_(world_, history_, cluster_, auditor_, settings.sync_before_ack) {}

Outcome ClusterScenario::run() {
  set_up();
  for (int i = 0; i < settings_.storms && history_.ok(); ++i) {
    storm();
    if (!history_.ok() || !world_.chance(0.5)) continue;
    recover();
    if (history_.ok() && settings_.file_faults && world_.chance(0.5)) faults_.swap_directories();
    if (history_.ok() && settings_.file_faults && world_.chance(0.3)) faults_.wipe_metadata();
  }
  if (history_.ok()) bring_to_end();
  Outcome outcome{
      .batches = history_.batches(), .restarts = faults_.restarts(), .elections = auditor_.elections()};
  outcome.standbys = auditor_.standbys();
  outcome.failures = faults_.file_faults();
  if (remote_auditor_) {
    outcome.remote_segments = remote_auditor_->segments();
    outcome.store_faults = store_->faults();
  }
  clients_.count(outcome);
  tear_down();
  history_.trace(fmt::format("{}", world_.random()));
  outcome.violation = history_.violation();
  outcome.trace_hash = history_.trace_hash();
  return outcome;
}

void ClusterScenario::set_up() {
  history_.set_slow_until(Instant::never());  // acknowledgements and news come over different links
  cluster_.metadata().set_session_time(settings_.session_time);
  Status started = cluster_.start();
  if (started.ok()) started = cluster_.standby().start();
  if (!started.ok()) return history_.violated("the cluster does not start: {}", started.error().message);
  const std::vector<model::TableBucket> buckets = clients_.start(inspector_, settings_.schema_changes);
  auditor_.watch(buckets);
  faults_.set_clients(clients_.machines());
  if (store_ == nullptr) return;
  remote_auditor_.emplace(history_, cluster_, *store_, buckets);
  auditor_.watch_remote(
      [this](const model::TableBucket& bucket) { return remote_auditor_->readable_end(bucket); });
  faults_.set_object_store(store_.get());
}

// Some faults begin within a few seconds. The next storm may come before they have ended.
void ClusterScenario::storm() {
  if (store_ != nullptr) clients_.rewind_a_reader();
  const uint64_t faults = settings_.faults.empty() ? 0 : world_.random(1, 5);
  for (uint64_t i = 0; i < faults; ++i)
    faults_.add(settings_.faults[world_.random(0, settings_.faults.size() - 1)], 5s);
  const Instant end = world_.now() + std::chrono::milliseconds(world_.random(1'000, 8'000));
  while (history_.ok() && world_.now() < end) {
    world_.run_for(std::chrono::milliseconds(world_.random(10, 200)));
    faults_.tend();
    auditor_.look();
  }
  if (history_.ok()) auditor_.read();
}

void ClusterScenario::recover() {
  faults_.finish();
  const Instant end = world_.now() + kInSyncWithin;
  const auto unsettled = [this] {
    const std::string reason = auditor_.out_of_sync();
    return reason.empty() && has_stall_verdict(cluster_) ? "a server is still under a stall verdict" : reason;
  };
  for (std::string reason = unsettled(); history_.ok() && !reason.empty(); reason = unsettled()) {
    if (world_.now() > end) return history_.violated("too long after the last fault {}", reason);
    faults_.end_stall_verdicts();
    world_.run_for(100ms);
    auditor_.look();
  }
}

void ClusterScenario::bring_to_end() {
  faults_.finish();
  if (contains(settings_.faults, ClusterFault::kStall)) {
    for (const Instant end = world_.now() + kVerdictsWithin; history_.ok() && world_.now() < end;) {
      world_.run_for(100ms);
      auditor_.look();
    }
  }
  recover();
  if (history_.ok()) clients_.finish();
  if (history_.ok() && store_ != nullptr) check_tiered();
  if (!history_.ok()) return;
  inspector_.read_all(Loss::kNothing);
  clients_.check_readers(inspector_.client());
  const Instant end = world_.now() + kSameWithin;
  while (history_.ok() && !auditor_.all_same()) {
    if (world_.now() > end) return history_.violated("replicas differ although nobody writes");
    world_.run_for(100ms);
  }
  auditor_.read();
  check_metadata();
  if (settings_.schema_changes && history_.ok()) check_tables();
}

// Uploads resume by themselves, and all replicas free their disks.
void ClusterScenario::check_tiered() {
  constexpr size_t kLocalSegments = 2;
  const Instant end = world_.now() + kFilesGoneWithin;
  while (history_.ok() && auditor_.most_segments() > kLocalSegments) {
    if (world_.now() > end)
      return history_.violated("a replica keeps {} local segments", auditor_.most_segments());
    world_.run_for(100ms);
    auditor_.look();
  }
}

void ClusterScenario::check_metadata() {
  for (int32_t id = 0; id < cluster_.size(); ++id) {
    SimClient client(world_, fmt::format("asks-server-{}", id), fmt::format("server-{}", id));
    for (const model::PhysicalTablePath& table : inspector_.tables()) {
      const auto told = sim::run(world_, client.loop(), client.buckets(table));
      if (!told.ok()) {
        history_.violated("server {} does not say who leads {}: {}", id, table, told.error().message);
        continue;
      }
      for (const BucketState& state : *told) {
        const ServerId leader = cluster_.leadership(state.bucket)->leader;
        if (leader != ServerId(state.leader))
          history_.violated("server {} says that server {} leads bucket {}, but server {} does", id,
                            state.leader, state.bucket, leader);
      }
    }
    sim::run(world_, client.loop(), client.close());
  }
}

// D-100: what was dropped while a server was away goes when it is back.
void ClusterScenario::check_tables() {
  SchemaChanges& changes = *clients_.schema_changes();
  changes.check(inspector_.client());
  const Instant end = world_.now() + kFilesGoneWithin;
  for (int32_t id = 0; id < cluster_.size() && history_.ok(); ++id) {
    while (true) {
      const auto left = changes.left_over(inspector_.client(), cluster_.tablet_server(id));
      if (left.empty()) break;
      if (world_.now() > end) {
        return history_.violated("{} files on server {} belong to nothing, the first is {}", left.size(), id,
                                 left[0]);
      }
      world_.run_for(1s);
    }
  }
}

void ClusterScenario::tear_down() {
  faults_.finish();
  clients_.stop();
  inspector_.close();
  const Status stopped = cluster_.stop();
  if (!stopped.ok()) history_.violated("a server did not stop cleanly: {}", stopped.error().message);
}

}  // namespace strom::sim
