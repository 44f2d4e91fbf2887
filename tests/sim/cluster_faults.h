// ClusterFaults: what goes wrong in a cluster. Faults begin when the seed says so, also while others are at
// work or servers start, and end by themselves after some seconds. Used from outside of the world's loops.
//     faults.add(ClusterFault::kPause, 4s);                            // some time within the next 4 s
//     while (...) world.run_for(100ms), faults.tend();
//     faults.finish();                                                 // nothing is wrong any more
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/contains.h"
#include "tests/sim/auditor.h"
#include "tests/sim/file_faults.h"

namespace strom::sim {

enum class ClusterFault {
  kKill,          // kill -9 of any server; it comes back
  kPowerLoss,     // of a tablet server
  kRestart,       // in order
  kPause,         // perhaps for longer than a session lasts
  kCutLink,       // from a server to anybody, the metadata store among them
  kLateLink,      // what is sent over it in one direction comes late, or not at all
  kIsolation,     // a server is cut off from many, but perhaps not from its clients
  kWrongVerdict,  // a running server refuses the coordinators' new connections, as if it had crashed
  kSlowDisk,      // of a tablet server
  kBrokenDisk,    // a write or sync fails; the server is killed later, and starts with a disk that works
  kRemovedFiles,  // a bucket, table, database or data directory, while its server is down
  kRollback,      // the same is replaced with an older copy
  kFlippedBit,    // in a closed segment
  kStoreOutage,   // the object store refuses all requests
  kStoreErrors,   // half of its requests fail, are throttled, lose their response or are late
  kCrashAtStoreRequest,  // of the server that sends it
  kStoreUnreachable,     // from one server
  kEmptiedDisk,          // of a tablet server
  kStall,                // any fault of stall_faults.h
};

// Returns a strom.stall.timeout that most faults outlast if kStall is among them, and none otherwise.
inline std::string stall_timeout_for(const std::vector<ClusterFault>& faults) {
  return contains(faults, ClusterFault::kStall) ? "2 s" : "60 s";
}

class ClusterFaults {
 public:
  // `all_may_lose`: the servers promise that all may lose their power, not only one until all replicas are in
  // sync again.
  ClusterFaults(async::SimWorld& world, History& history, SimCluster& cluster, Auditor& auditor,
                bool all_may_lose);

  // The machines whose links may fail, too.
  void set_clients(std::vector<std::string> machines) { clients_ = std::move(machines); }
  void set_object_store(SimObjectStore* store) { store_ = store; }
  // Lets so many requests in the store's crash scope pass, and crashes the sender of the next.
  void crash_at_store_request(uint64_t requests_before, bool takes_effect);
  void add(ClusterFault fault, async::Duration within);
  // Clears up what has died, and starts what is to come back.
  void tend();
  // Returns when the last fault has ended, and all servers run.
  void finish();
  // Restarts the servers that have recovered from a stall, which saves simulating minutes of backoff.
  void end_stall_verdicts();

  // --- mistakes that must prevent a startup, and are then undone. After finish().
  void swap_directories();
  void wipe_metadata();

  size_t restarts() const { return restarts_; }
  size_t file_faults() const { return file_faults_; }

 private:
  struct Process {
    SimServer* server;
    async::Instant back_at = {};
    bool stops = false;  // in order
    std::vector<std::function<void()>> while_down = {};
    std::optional<FlippedBit> flipped = std::nullopt;
  };

  void after(async::Duration least, async::Duration most, std::function<void()> what);
  void begin(ClusterFault fault);
  void kill(Process& process, async::Crash kind);
  void pause(SimServer& server);
  void cut_link(const std::string& machine);
  void delay_link(const std::string& machine);
  void isolate(const std::string& machine);
  void refuse_probes(const std::string& machine);
  void slow_disk(async::SimMachine& machine);
  void break_disk(Process& process);
  void stall();
  void start(Process& process);
  // cluster_file_faults.cc
  bool begin_file_loss();
  void stop_and_change(Process& process, std::function<void()> change);
  void remove_files(Process& process);
  void empty_disk(Process& process);
  void roll_back(Process& process);
  void flip_bit(Process& process);
  void tend_files(Process& process);
  void expect_refusal(SimServer& server, std::string_view mistake);

  // Whether a server may lose now what is not synced; then it counts as if it did.
  bool take_loss();
  Process& any_process() { return processes_[world_.random(0, processes_.size() - 1)]; }
  Process& any_tablet_server() { return processes_[world_.random(kCoordinators, processes_.size() - 1)]; }
  std::vector<std::string> others(const std::string& machine) const;
  std::string any_other(const std::string& machine);

  static constexpr size_t kCoordinators = 2;
  async::SimWorld& world_;
  History& history_;
  SimCluster& cluster_;
  Auditor& auditor_;
  const bool all_may_lose_;
  SimObjectStore* store_ = nullptr;
  std::vector<Process> processes_;  // the coordinators first
  std::vector<std::string> clients_;
  bool lost_ = false;        // a server has lost something since all replicas were in sync
  size_t broken_disks_ = 0;  // of servers that still run, and file faults that are under way
  size_t pending_ = 0;       // what is to begin or to end
  size_t restarts_ = 0;
  size_t file_faults_ = 0;
};

}  // namespace strom::sim
