// DroppedRelief: has the coordinator delete dropped tables and partitions before their deadline when a data
// disk nears its write limit. DiskRelief starts earlier, and so has the first try. Lives on: the home shard.
// Usage: docs/operations/storage.md. Fluss has no counterpart.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/core/context.h"
#include "server/core/disk_pressure.h"

namespace strom::server {

class DroppedRelief {
 public:
  // The references outlive it.
  DroppedRelief(const Services& services, async::TaskScope& scope) : services_(services), scope_(scope) {}

  // Starts a round if the disk is critical, unless one is running for that directory.
  void update(const log::LogDirectory& directory, const DiskPressure& pressure);

 private:
  struct State {
    bool running = false;
    std::map<std::string, uint64_t> bytes;  // by the directory of a dropped table or partition
  };
  async::Task<void> run_round(const log::LogDirectory* directory, DiskPressure pressure);
  // Returns the size of what is kept in these directories. Each is measured only once.
  async::Task<uint64_t> measure(const log::LogDirectory* directory, std::vector<std::string> paths);
  async::Task<Status> expire_one(Home& home, const log::LogDirectory* directory, DiskPressure pressure);

  const Services& services_;
  async::TaskScope& scope_;
  std::map<const log::LogDirectory*, State> states_;
};

}  // namespace strom::server
