// When a large KV store skips its periodic snapshot. Each snapshot flushes the store, and every sixth flush
// rewrites its base level, which is then uploaded again however little has changed. Pure; any thread.
#pragma once

#include <chrono>
#include <cstdint>

#include "async/event_loop.h"

namespace strom::server {

struct SinceSnapshot {
  uint64_t snapshot_bytes = 0;
  int64_t rows = 0;     // of the store
  int64_t records = 0;  // that its changelog has gained
  async::Duration age{0};
};

inline bool may_postpone_snapshot(const SinceSnapshot& since) {
  constexpr uint64_t kLargeStoreBytes = 64 << 20;
  constexpr int64_t kRowsPerChange = 20;
  return since.snapshot_bytes >= kLargeStoreBytes && since.records < since.rows / kRowsPerChange &&
         since.age < std::chrono::hours(24);
}

}  // namespace strom::server
