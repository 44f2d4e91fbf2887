// DiskProbe: whether a data directory completes writes, and has space. It writes and fsyncs a small file when
// no append has been synced, on a thread of its own, because the I/O pool may hang on another directory.
// Lives on: the home shard.
#pragma once

#include "async/scope.h"
#include "log/log_directory.h"
#include "server/stall/finding.h"

namespace strom::server {

class DiskProbe {
 public:
  // All outlive it, and `scope` is stopped before it is destroyed.
  DiskProbe(log::LogDirectory& directory, const StallTiming& timing, async::TaskScope& scope);

  const log::LogDirectory& directory() const { return directory_; }
  // To be called once per interval. `locked`: the directory refuses writes for lack of space.
  void tick(bool locked, double recover_ratio);
  // Neither waits for the disk.
  proto::PbProbe progress();
  proto::PbProbe space() const;

 private:
  void sample_appends();
  async::Task<void> run(bool writes, double recover_ratio);
  Status write_and_sync();

  log::LogDirectory& directory_;
  const StallTiming& timing_;
  async::TaskScope& scope_;
  Finding progress_{timing_};
  Finding space_{timing_};
  uint64_t rounds_ = 0;
  std::optional<async::Instant> syncing_since_;
  bool has_synced_ = false;  // since the last tick
  bool locked_ = false;
  bool running_ = false;
  std::string error_;
  std::unique_ptr<async::File> file_;  // Only the worker uses it.
  std::unique_ptr<async::Worker> worker_;
};

}  // namespace strom::server
