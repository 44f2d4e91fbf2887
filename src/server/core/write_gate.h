// WriteGate: refuses the writes of clients while they are certain to be lost. backup/write_fence.h decides.
// Any thread.
#pragma once

#include <atomic>
#include <mutex>

#include "base/result.h"

namespace strom::server {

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

 private:
  std::atomic<bool> used_ = false;
  std::atomic<bool> closed_ = false;
  std::mutex mutex_;
  std::string reason_;
};

}  // namespace strom::server
