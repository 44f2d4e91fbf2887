// FetchSessionPool: the memory of all fetch sessions of a server (strom.memory.fetch-sessions), and the
// metrics of fetches. Any thread.
#pragma once

#include <atomic>
#include <cstddef>

#include "base/metrics.h"

namespace strom::server {

class FetchSessionPool {
 public:
  FetchSessionPool(size_t max_bytes, const MetricScope& metrics)
      : opened(metrics.counter("fetch_sessions_opened_total",
                               "Number of fetch sessions opened by followers and clients.")),
        refused(metrics.counter("fetch_sessions_refused_total",
                                "Number of fetch sessions refused or closed because "
                                "strom.memory.fetch-sessions was exhausted.")),
        bucket_reads(metrics.counter("fetch_bucket_reads_total",
                                     "Number of times that a fetch examined a bucket on this server.")),
        max_bytes_(max_bytes),
        used_gauge_(metrics.gauge("fetch_session_bytes", "Memory used by fetch sessions, in bytes.")) {}

  bool is_enabled() const { return max_bytes_ > 0; }
  // Returns false if there is no room. Clients leave the last quarter to followers.
  bool take(size_t bytes, bool for_follower) {
    const size_t limit = for_follower ? max_bytes_ : max_bytes_ - max_bytes_ / 4;
    size_t used = used_.load();
    while (used + bytes <= limit) {
      if (!used_.compare_exchange_weak(used, used + bytes)) continue;
      used_gauge_.add(static_cast<double>(bytes));
      return true;
    }
    return false;
  }
  void give_back(size_t bytes) {
    used_ -= bytes;
    used_gauge_.add(-static_cast<double>(bytes));
  }

  const Counter opened;
  const Counter refused;
  const Counter bucket_reads;

 private:
  const size_t max_bytes_;
  std::atomic<size_t> used_ = 0;
  const Gauge used_gauge_;
};

}  // namespace strom::server
