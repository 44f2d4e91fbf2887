#include "tests/sim/scenario.h"

#include "async/sim_disk.h"
#include "async/sim_net.h"

namespace strom::sim {

using async::Crash;
using namespace std::chrono_literals;

namespace {

// What was known so long ago is on stable storage: a round of flushes began and ended since.
constexpr async::Duration kSyncedWithin = kFlushInterval + 250ms;

ServerSettings server_settings(const ScenarioSettings& settings) {
  const size_t many = settings.seed % 14 == 0 ? 32 : 8;
  const size_t shards = settings.shards.value_or(settings.seed % 7 == 0 ? many : 1 + settings.seed % 3);
  return {.shards = shards,
          .segment_bytes = settings.seed % 2 == 0 ? "8kb" : "1024m",
          .sync_before_ack = settings.sync_before_ack};
}

}  // namespace

Scenario::Scenario(const ScenarioSettings& settings)
    : settings_(settings),
      world_(settings.seed),
      history_(world_),
      server_(world_, server_settings(settings)),
      inspector_(world_, history_),
      clients_(world_, history_) {}

Outcome Scenario::run() {
  set_up();
  for (int round = 0; round < settings_.rounds && history_.ok(); ++round) {
    world_.run_for(std::chrono::microseconds(world_.random(10'000, 1'500'000)));
    if (settings_.faults.empty()) continue;
    do_fault(settings_.faults[world_.random(0, settings_.faults.size() - 1)]);
  }
  if (history_.ok()) bring_to_end();
  Outcome outcome{.batches = history_.batches(), .restarts = restarts_, .failures = failures_};
  clients_.count(outcome);
  tear_down();
  history_.trace(fmt::format("{}", world_.random()));
  outcome.violation = history_.violation();
  outcome.trace_hash = history_.trace_hash();
  return outcome;
}

void Scenario::set_up() {
  Status started = server_.start();
  if (!started.ok()) return history_.violated("the server does not start: {}", started.error().message);
  clients_.start(inspector_, settings_.schema_changes);
}

void Scenario::set_links(bool up) {
  for (const std::string& machine : clients_.machines()) {
    if (up) {
      world_.fabric().heal(machine, kServer);
    } else {
      world_.fabric().cut(machine, kServer);
    }
  }
}

void Scenario::do_fault(Fault fault) {
  switch (fault) {
    case Fault::kRestart:
    case Fault::kKill:
    case Fault::kPowerLoss:
    case Fault::kKillTwice:
    case Fault::kPowerLossTwice:
      return restart(fault);
    case Fault::kCutLink:
      return cut_link();
    case Fault::kSlowDisk:
      return slow_disk();
    case Fault::kFailedSync:
    case Fault::kFullDisk:
      return break_disk(fault);
    case Fault::kNearlyFullDisk:
      return fill_disk();
  }
}

void Scenario::note_synced() {
  const async::Instant time{world_.now().ns - kSyncedWithin.count()};
  if (time > server_.started_at() && !history_.slow()) history_.synced_before(time);
}

void Scenario::restart(Fault fault) {
  note_synced();
  start_again(fault);
}

// The clients are cut off until the inspector has seen what is left.
void Scenario::start_again(Fault fault) {
  ++restarts_;
  const bool power = fault == Fault::kPowerLoss || fault == Fault::kPowerLossTwice;
  const Crash kind = power ? Crash::kPowerLoss : Crash::kProcess;
  const Loss loss = power && !settings_.sync_before_ack ? Loss::kUnsynced : Loss::kNothing;
  if (fault == Fault::kRestart) {
    Status stopped = server_.stop();
    if (!stopped.ok()) history_.violated("the server did not stop cleanly: {}", stopped.error().message);
  } else {
    server_.crash(kind);
  }
  set_links(false);
  if (loss == Loss::kUnsynced) clients_.expect_older_rows();
  if (fault == Fault::kKillTwice || fault == Fault::kPowerLossTwice) {
    server_.start_and_crash(std::chrono::microseconds(world_.random(0, 20'000)), kind);
  }
  world_.run_for(std::chrono::microseconds(world_.random(0, 200'000)));
  Status started = server_.start();
  if (!started.ok()) return history_.violated("the server does not start again: {}", started.error().message);
  inspector_.after_restart(loss);
  SchemaChanges* changes = clients_.schema_changes();
  if (changes != nullptr && history_.ok()) changes->check(inspector_.client());
  set_links(true);
}

void Scenario::cut_link() {
  const auto names = clients_.machines();
  const std::string& one = names[world_.random(0, names.size() - 1)];
  const bool all = world_.chance(0.3);
  if (all) {
    set_links(false);
  } else {
    world_.fabric().cut(one, kServer);
  }
  world_.run_for(std::chrono::microseconds(world_.random(100, 400'000)));
  set_links(true);
}

void Scenario::slow_disk() {
  server_.machine().set_longest_call(30ms);
  const async::Duration time = std::chrono::microseconds(world_.random(100'000, 1'000'000));
  history_.set_slow_until(world_.now() + time + 2s);
  world_.run_for(time);
  server_.machine().set_longest_call(async::SimMachine::kUsualCall);
}

// From the failure on nothing is synced any more, and nothing new acknowledged.
void Scenario::break_disk(Fault fault) {
  note_synced();
  async::SimDiskImage& disk = server_.machine().disk_image();
  if (fault == Fault::kFailedSync) {
    disk.fail_next_sync();
  } else {
    disk.set_capacity(disk.used_bytes() + world_.random(0, 3'000));
  }
  world_.run_for(std::chrono::microseconds(world_.random(100'000, 1'500'000)));
  failures_ += server_.failed();
  disk.fail_next_sync(false);
  disk.set_capacity(UINT64_MAX);
  start_again(world_.chance(0.5) ? Fault::kKill : Fault::kPowerLoss);
}

// Writes are refused before the disk is full, and taken again when there is room.
void Scenario::fill_disk() {
  async::SimDiskImage& disk = server_.machine().disk_image();
  disk.set_capacity((disk.used_bytes() + 40'000) * 2);  // the limit is half
  world_.run_for(std::chrono::microseconds(world_.random(100'000, 3'000'000)));
  if (server_.failed()) history_.violated("the disk was filled up");
  disk.set_capacity(UINT64_MAX);
}

void Scenario::bring_to_end() {
  clients_.finish();
  if (!history_.ok()) return;
  inspector_.read_all(Loss::kNothing);
  clients_.check_readers(inspector_.client());
  SchemaChanges* changes = clients_.schema_changes();
  if (changes == nullptr || !history_.ok()) return;
  changes->check(inspector_.client());
  world_.run_for(10s);
  const auto left = changes->left_over(inspector_.client(), server_);
  if (!left.empty()) history_.violated("{} files belong to nothing, the first is {}", left.size(), left[0]);
}

void Scenario::tear_down() {
  set_links(true);
  clients_.stop();
  inspector_.close();
  if (!server_.running()) return;
  Status stopped = server_.stop();
  if (!stopped.ok()) history_.violated("the server did not stop cleanly: {}", stopped.error().message);
}

}  // namespace strom::sim
