// WriteGate: refuses the writes of clients while they are certain to be lost. backup/write_fence.h decides.
// Any thread.
#pragma once

#include <atomic>
#include <mutex>

#include "async/runtime.h"
#include "base/result.h"

namespace strom::server {

// A check for restores covers the writes that are acknowledged within this time of its start. A restore waits
// as long after it has recorded itself.
inline constexpr async::Duration kFenceCheckValidity = std::chrono::seconds(7);

class WriteGate {
 public:
  // The error is retriable, so that a writer keeps its rows for the restored cluster.
  Status admit() {
    if (!used_.load(std::memory_order_relaxed)) used_ = true;
    if (!closed_) return {};
    const std::scoped_lock lock(mutex_);
    return make_error(ErrorCode::kStorage, "writes are refused: {}", reason_);
  }

  // An empty reason opens the gate.
  void set_refusal(const std::string& reason) {
    const std::scoped_lock lock(mutex_);
    if (!reason.empty()) reason_ = reason;
    closed_ = !reason.empty();
  }
  bool is_closed() const { return closed_; }
  // Returns whether a write has arrived since the last call.
  bool take_use() { return used_.exchange(false); }

  // Returns whether a write may be acknowledged without confirm_write().
  bool is_confirmed(async::Instant now) const { return !closed_ && now.ns < confirmed_until_ns_; }
  void set_confirmed_until(async::Instant until) { confirmed_until_ns_ = until.ns; }

 private:
  std::atomic<int64_t> confirmed_until_ns_ = INT64_MAX;
  std::atomic<bool> used_ = false;
  std::atomic<bool> closed_ = false;
  std::mutex mutex_;
  std::string reason_;
};

}  // namespace strom::server
