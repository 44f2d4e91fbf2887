// The faults of ClusterFaults that change files or metadata behind the servers' backs.
#include "async/sim_disk.h"
#include "tests/sim/cluster_faults.h"

namespace strom::sim {

using async::Crash;
using namespace std::chrono_literals;

void ClusterFaults::stop_and_change(Process& process, std::function<void()> change) {
  if (world_.chance(0.5)) kill(process, Crash::kProcess);  // otherwise tend() stops it gracefully
  ++pending_;
  process.while_down.push_back([this, change = std::move(change)] {
    change();
    --pending_;
  });
}

// One loss at a time: the next may come when this one is over, and all replicas are in sync again.
bool ClusterFaults::begin_file_loss() {
  if (std::exchange(lost_, true) || broken_disks_ > 0) return false;
  ++broken_disks_;
  ++file_faults_;
  return true;
}

void ClusterFaults::remove_files(Process& process) {
  if (!begin_file_loss()) return;
  stop_and_change(process, [this, &server = *process.server] {
    replace_files(server, any_log_or_parent(world_, server), {});
    --broken_disks_;
  });
}

void ClusterFaults::empty_disk(Process& process) {
  if (!begin_file_loss()) return;
  stop_and_change(process, [this, &server = *process.server] {
    replace_files(server, kDataDir, {});
    --broken_disks_;
  });
}

// Copies of logs are taken while the server runs, one of the whole data directory between two of its runs.
void ClusterFaults::roll_back(Process& process) {
  if (!begin_file_loss()) return;
  SimServer& server = *process.server;
  const std::string directory = any_log_or_parent(world_, server);
  auto copy = [this, &process, &server, directory] {
    after(1s, 8s, [this, &process, &server, directory, copies = copy_files(server, directory)] {
      stop_and_change(process, [this, &server, directory, copies] {
        if (directory == kDataDir) {
          replace_files(server, directory, copies);
        } else {
          roll_back_logs(server, directory, copies);
        }
        --broken_disks_;
      });
    });
  };
  if (directory != kDataDir) return copy();
  stop_and_change(process, copy);
}

void ClusterFaults::flip_bit(Process& process) {
  if (lost_ || broken_disks_ > 0) return;
  process.flipped = flip_a_bit(world_, *process.server);
  if (!process.flipped) return;
  begin_file_loss();
  history_.expect_corrupt_reads();
}

void ClusterFaults::tend_files(Process& process) {
  if (!process.server->running()) {
    for (const auto& change : std::exchange(process.while_down, {})) change();
  }
  if (process.flipped && !process.flipped->is_still_there(*process.server)) {
    process.flipped.reset();
    --broken_disks_;
  }
}

void ClusterFaults::expect_refusal(SimServer& server, std::string_view mistake) {
  const auto logs = [&server] {
    FileCopies files = copy_files(server, kDataDir);
    std::erase_if(files, [](const auto& file) { return !file.first.ends_with(".log"); });
    return files;
  };
  const FileCopies before = logs();
  if (before.empty()) return;  // nothing to lose
  ++file_faults_;
  if (server.start().ok()) history_.violated("{} starts although {}", server.machine().name(), mistake);
  if (logs() != before) history_.violated("{} changed its logs when {}", server.machine().name(), mistake);
}

void ClusterFaults::swap_directories() {
  const size_t first = world_.random(kCoordinators, processes_.size() - 2);
  SimServer& one = *processes_[first].server;
  SimServer& other = *processes_[first + 1].server;
  for (SimServer* server : {&one, &other}) (void)server->stop();
  const FileCopies ones = copy_files(one, kDataDir);
  const FileCopies others = copy_files(other, kDataDir);
  replace_files(one, kDataDir, others);
  replace_files(other, kDataDir, ones);
  for (SimServer* server : {&one, &other}) expect_refusal(*server, "it has another server's directory");
  replace_files(one, kDataDir, ones);
  replace_files(other, kDataDir, others);
}

void ClusterFaults::wipe_metadata() {
  for (size_t i = processes_.size(); i-- > 0;) (void)processes_[i].server->stop();
  SimServer& server = *any_tablet_server().server;
  server.metadata().expire_sessions();
  const metastore::Tree backup = std::exchange(server.metadata().tree(), {});
  expect_refusal(server, "the metadata is gone");
  server.metadata().tree() = backup;
}

}  // namespace strom::sim
