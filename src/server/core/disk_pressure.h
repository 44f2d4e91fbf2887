// Decides how much log a filling data disk gives up, and which buckets upload early for it. Pure; any thread.
#pragma once

#include <vector>

#include "model/table_bucket.h"
#include "server/core/disk_guard.h"

namespace strom::server {

// With the default limits, pressure begins at 75 % of the disk, and eviction aims at 70 %. Closer limits
// narrow these steps.
struct DiskPressure {
  static DiskPressure of(const async::DiskSpace& space, const DiskGuard::Limits& limits, bool locked);

  bool is_near = false;      // The disk may reach its limit before the next regular check.
  bool is_critical = false;  // It is locked, or halfway from the recovery ratio to the limit.
  bool locked = false;
  uint64_t free_bytes = 0;
  uint64_t excess_bytes = 0;  // 0 without pressure
  // Logs that are smaller in total stay, or a disk that is full of other files would upload each write.
  uint64_t worthwhile_bytes = 0;
};

struct LocalLog {
  model::TableBucket bucket;
  uint64_t closed_bytes = 0;
  uint64_t active_bytes = 0;
  bool overdue = false;  // Its upload was requested long ago, so nothing is expected from it.

  // A log does not roll again while closed segments wait, as during an outage of the store.
  uint64_t next_eviction_bytes() const { return closed_bytes > 0 ? closed_bytes : active_bytes; }
};

// Returns the buckets whose uploads remove the excess: those with closed segments, then the largest others.
std::vector<model::TableBucket> choose_uploads(std::vector<LocalLog> logs, const DiskPressure& pressure);

}  // namespace strom::server
