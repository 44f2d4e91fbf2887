#include "tests/sim/cluster_faults.h"

#include "async/sim_disk.h"
#include "async/sim_net.h"
#include "base/contains.h"
#include "tests/sim/object_store.h"
#include "tests/sim/stall_faults.h"

namespace strom::sim {

using async::Crash;
using async::Duration;
using namespace std::chrono_literals;

namespace {

const std::string kStore = metastore::SimMetastoreService::kMachine;
constexpr Duration kStartAgainAfter = 500ms;

}  // namespace

ClusterFaults::ClusterFaults(async::SimWorld& world, History& history, SimCluster& cluster, Auditor& auditor,
                             bool all_may_lose)
    : world_(world), history_(history), cluster_(cluster), auditor_(auditor), all_may_lose_(all_may_lose) {
  processes_ = {{&cluster.coordinator()}, {&cluster.standby()}};
  for (int32_t id = 0; id < cluster.size(); ++id) processes_.push_back({&cluster.tablet_server(id)});
}

void ClusterFaults::after(Duration least, Duration most, std::function<void()> what) {
  const auto time = world_.random(static_cast<uint64_t>(least.count()), static_cast<uint64_t>(most.count()));
  ++pending_;
  world_.schedule(world_.now() + Duration(time), [this, what = std::move(what)] {
    what();
    --pending_;
  });
}

void ClusterFaults::add(ClusterFault fault, Duration within) {
  after(0s, within, [this, fault] { begin(fault); });
}

void ClusterFaults::begin(ClusterFault fault) {
  switch (fault) {
    case ClusterFault::kKill:
      return kill(any_process(), Crash::kProcess);
    case ClusterFault::kPowerLoss:
      return kill(any_tablet_server(), take_loss() ? Crash::kPowerLoss : Crash::kProcess);
    case ClusterFault::kRestart:
      any_process().stops = true;
      return;
    case ClusterFault::kPause:
      return pause(*any_process().server);
    case ClusterFault::kCutLink:
      return cut_link(any_process().server->machine().name());
    case ClusterFault::kLateLink:
      return delay_link(any_process().server->machine().name());
    case ClusterFault::kIsolation:
      return isolate(any_process().server->machine().name());
    case ClusterFault::kWrongVerdict:
      return refuse_probes(any_process().server->machine().name());
    case ClusterFault::kSlowDisk:
      return slow_disk(any_tablet_server().server->machine());
    case ClusterFault::kBrokenDisk:
      return break_disk(any_tablet_server());
    case ClusterFault::kRemovedFiles:
      return remove_files(any_tablet_server());
    case ClusterFault::kRollback:
      return roll_back(any_tablet_server());
    case ClusterFault::kFlippedBit:
      return flip_bit(any_tablet_server());
    case ClusterFault::kStoreOutage:
      store_->begin_outage();
      return after(200ms, 12s, [this] { store_->end_outage(); });
    case ClusterFault::kStoreErrors:
      store_->begin_errors();
      return after(200ms, 8s, [this] { store_->end_errors(); });
    case ClusterFault::kStoreUnreachable: {
      const std::string machine = any_process().server->machine().name();
      world_.fabric().cut(machine, SimObjectStore::kMachine);
      return after(200ms, 8s, [this, machine] { world_.fabric().heal(machine, SimObjectStore::kMachine); });
    }
    case ClusterFault::kStall:
      return stall();
    case ClusterFault::kEmptiedDisk:
      return empty_disk(any_tablet_server());
    case ClusterFault::kCrashAtStoreRequest: {
      const uint64_t requests_before = world_.random(0, 30);
      crash_at_store_request(requests_before, world_.chance(0.5));
      return after(1s, 3s, [this] { store_->set_crash_point(std::nullopt); });
    }
  }
}

void ClusterFaults::crash_at_store_request(uint64_t requests_before, bool takes_effect) {
  auto crash = [this](const std::string& machine) {
    for (Process& process : processes_) {
      if (process.server->machine().name() != machine) continue;
      after(0s, 0s, [this, &process] {
        kill(process, world_.chance(0.5) && take_loss() ? Crash::kPowerLoss : Crash::kProcess);
      });
    }
  };
  store_->set_crash_point(SimObjectStore::CrashPoint{requests_before, takes_effect, std::move(crash)});
}

bool ClusterFaults::take_loss() { return all_may_lose_ || !std::exchange(lost_, true); }

void ClusterFaults::kill(Process& process, Crash kind) {
  process.server->kill(kind);
  process.back_at = world_.now() + std::chrono::microseconds(world_.random(0, 5'000'000));
}

void ClusterFaults::pause(SimServer& server) {
  server.pause();
  after(50ms, 6s, [&server] { server.resume(); });
}

std::vector<std::string> ClusterFaults::others(const std::string& machine) const {
  std::vector<std::string> names = clients_;
  for (const Process& process : processes_) {
    if (process.server->machine().name() != machine) names.push_back(process.server->machine().name());
  }
  return names;
}

std::string ClusterFaults::any_other(const std::string& machine) {
  const std::vector<std::string> names = others(machine);
  return names[world_.random(0, names.size() - 1)];
}

void ClusterFaults::cut_link(const std::string& machine) {
  const std::string other = world_.chance(0.2) ? kStore : any_other(machine);
  world_.fabric().cut(machine, other);
  after(50ms, 6s, [this, machine, other] { world_.fabric().heal(machine, other); });
}

// What was sent arrives in the end, perhaps after it was sent again; or it is lost with the connection.
void ClusterFaults::delay_link(const std::string& machine) {
  std::string from = machine;
  std::string to = any_other(machine);
  if (world_.chance(0.5)) std::swap(from, to);
  world_.fabric().stall(from, to);
  after(50ms, 6s, [this, from, to] {
    if (world_.chance(0.3)) {
      world_.fabric().cut(from, to);
      world_.fabric().heal(from, to);
    }
    world_.fabric().release(from, to);
  });
}

// With or without a sign for those who are connected.
void ClusterFaults::isolate(const std::string& machine) {
  const bool silent = world_.chance(0.5);
  std::vector<std::string> lost;
  for (const std::string& other : others(machine)) {
    const bool is_client = contains(clients_, other);
    if (world_.chance(is_client ? 0.3 : 0.8)) lost.push_back(other);
  }
  async::SimFabric& fabric = world_.fabric();
  for (const std::string& other : lost) {
    if (silent) {
      fabric.stall(machine, other);
      fabric.stall(other, machine);
    } else {
      fabric.cut(machine, other);
    }
  }
  if (world_.chance(0.5)) fabric.cut(machine, kStore);
  after(500ms, 8s, [&fabric, machine, lost] {
    for (const std::string& other : lost) {
      fabric.heal(machine, other);
      fabric.release(machine, other);
      fabric.release(other, machine);
    }
    fabric.heal(machine, kStore);
  });
}

void ClusterFaults::refuse_probes(const std::string& machine) {
  for (size_t i = 0; i < kCoordinators; ++i) {
    const std::string prober = processes_[i].server->machine().name();
    if (!world_.fabric().is_cut(prober,
                                machine)) {  // a response on an open connection would avert the verdict
      world_.fabric().cut(prober, machine);
      world_.fabric().heal(prober, machine);
    }
    world_.fabric().refuse(prober, machine);
    after(250ms, 5s, [this, prober, machine] { world_.fabric().admit(prober, machine); });
  }
}

void ClusterFaults::slow_disk(async::SimMachine& machine) {
  machine.set_longest_call(30ms);
  after(100ms, 3s, [&machine] { machine.set_longest_call(async::SimMachine::kUsualCall); });
}

void ClusterFaults::break_disk(Process& process) {
  if (!take_loss()) return;
  async::SimDiskImage& disk = process.server->machine().disk_image();
  if (world_.chance(0.5)) {
    disk.fail_next_sync();
  } else {
    disk.set_capacity(disk.used_bytes() + world_.random(0, 3'000));
  }
  ++broken_disks_;
  after(100ms, 3s, [this, &disk, &process] {
    disk.fail_next_sync(false);
    disk.set_capacity(UINT64_MAX);
    --broken_disks_;
    lost_ = true;
    kill(process, world_.chance(0.5) ? Crash::kProcess : Crash::kPowerLoss);
  });
}

void ClusterFaults::stall() {
  const int32_t host = any_tablet_server().server->id();
  const StallFault fault = kStallFaults[world_.random(0, kStallFaults.size() - 1)];
  set_stall_fault(world_, cluster_, host, fault, true);
  after(1s, 10s, [this, host, fault] { set_stall_fault(world_, cluster_, host, fault, false); });
}

void ClusterFaults::end_stall_verdicts() {
  for (SimServer* active : {&cluster_.coordinator(), &cluster_.standby()}) {
    if (!active->responds() || !active->server().leads()) continue;
    const coordinator::Stalls stalls = active->server().coordinator().state().stalls;
    for (const auto& [id, stall] : stalls) {
      if (!stall.recovering || !cluster_.is_known(id.value)) continue;
      processes_.at(kCoordinators + static_cast<size_t>(id.value)).stops = true;
      tend();
    }
  }
}

void ClusterFaults::tend() {
  for (Process& process : processes_) {
    SimServer& server = *process.server;
    const bool stops =
        (std::exchange(process.stops, false) || !process.while_down.empty()) && server.running();
    if (stops || server.killed()) (void)server.stop();
    tend_files(process);
    if (!server.running() && world_.now() >= process.back_at) start(process);
  }
  if (lost_ && broken_disks_ == 0 && auditor_.out_of_sync().empty()) lost_ = false;
}

void ClusterFaults::start(Process& process) {
  const bool calm = pending_ == 0;
  const Status started = process.server->start();
  ++restarts_;
  if (started.ok()) return;
  process.back_at = world_.now() + kStartAgainAfter;
  if (calm) {
    history_.violated("{} does not start: {}", process.server->machine().name(), started.error().message);
  }
}

void ClusterFaults::finish() {
  const auto all_run = [this] {
    return std::ranges::all_of(processes_, [](const Process& process) { return process.server->responds(); });
  };
  while (pending_ > 0 || (history_.ok() && !all_run())) {
    world_.run_for(50ms);
    tend();
  }
  for (const async::Instant end = world_.now() + 30s; history_.ok() && broken_disks_ > 0; tend()) {
    if (world_.now() > end) history_.violated("a corrupt segment is not repaired");
    world_.run_for(50ms);
  }
}

}  // namespace strom::sim
