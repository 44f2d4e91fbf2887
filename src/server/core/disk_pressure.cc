#include "server/core/disk_pressure.h"

#include <algorithm>

namespace strom::server {

DiskPressure DiskPressure::of(const async::DiskSpace& space, const DiskGuard::Limits& limits, bool locked) {
  constexpr double kLargestStep = 0.05;
  if (space.total_bytes == 0) return {};
  const auto total = static_cast<double>(space.total_bytes);
  const auto bytes = [total](double share) { return static_cast<uint64_t>(std::max(0.0, share) * total); };
  const double used = 1 - static_cast<double>(space.free_bytes) / total;
  const double step =
      limits.limit > limits.recover ? std::min(limits.limit - limits.recover, kLargestStep) : kLargestStep;
  return {.is_near = used >= limits.recover - 4 * kLargestStep,
          .is_critical = locked || used >= (limits.recover + limits.limit) / 2,
          .locked = locked,
          .free_bytes = space.free_bytes,
          .excess_bytes = used >= limits.recover - step ? bytes(used - limits.recover + 2 * step) : 0,
          .worthwhile_bytes = bytes(locked ? std::min(step / 5, used - limits.recover) : step / 5)};
}

std::vector<model::TableBucket> choose_uploads(std::vector<LocalLog> logs, const DiskPressure& pressure) {
  uint64_t rollable = 0;
  for (const LocalLog& log : logs) rollable += log.closed_bytes == 0 ? log.active_bytes : 0;
  std::ranges::sort(logs, std::greater(),
                    [](const LocalLog& log) { return std::pair(log.closed_bytes, log.active_bytes); });
  std::vector<model::TableBucket> chosen;
  uint64_t expected = 0;
  for (const LocalLog& log : logs) {
    if (expected >= pressure.excess_bytes || log.next_eviction_bytes() == 0) break;
    // Together, the segments that are too small for an upload hold less than a quarter of the bytes.
    const bool is_small =
        rollable < pressure.worthwhile_bytes || 4 * log.active_bytes < rollable / logs.size();
    if (log.closed_bytes == 0 && is_small) break;
    chosen.push_back(log.bucket);
    if (!log.overdue) expected += log.next_eviction_bytes();
  }
  return chosen;
}

}  // namespace strom::server
