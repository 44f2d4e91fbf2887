// DiskWatch: looks at the disks of the data directories now and then, and tells every shard what clients may
// still write to each. Lives on: the home shard. Upstream counterpart: server/storage/DiskUsageMonitor.
#pragma once

#include <vector>

#include "base/metrics.h"
#include "base/options.h"
#include "server/core/context.h"
#include "server/core/disk_guard.h"
#include "server/core/metrics.h"
#include "server/storage/disk_relief.h"
#include "server/storage/dropped_relief.h"

namespace strom::server {

class DiskWatch {
 public:
  // `services`, `directories` and `options` outlive it.
  DiskWatch(const Services& services, const log::DataDirectories& directories, const Options& options,
            const MetricRegistry& metrics);

  // Until `scope` stops.
  async::Task<void> run(async::TaskScope& scope);
  // Something has changed: looks at once.
  void look() { due_.notify_all(); }

 private:
  struct Watched {
    const log::LogDirectory* directory;
    DirectoryMetrics metrics;
    DiskGuard guard = {};
    DiskPressure pressure = {};
  };
  async::Task<void> look_at_all();
  async::Task<void> look_at(Watched& watched);

  const Services& services_;
  const Options& options_;
  DiskMetrics metrics_;
  std::vector<Watched> directories_;
  std::vector<DirectoryMetrics> missing_;  // of those that the start was without
  std::optional<DiskRelief> relief_;
  std::optional<DroppedRelief> dropped_relief_;
  async::WaitList due_;
};

}  // namespace strom::server
