// AdaptiveLimit: a bound on concurrent requests that follows the store's capacity by additive increase and
// multiplicative decrease, as TCP's congestion window does. Any loop.
#pragma once

#include <algorithm>
#include <mutex>

#include "fs/semaphore.h"

namespace strom::fs {

class AdaptiveLimit {
 public:
  explicit AdaptiveLimit(size_t most) : most_(most), limit_(most), permits_(most) {}

  // Null if the deadline passed or its owner stopped.
  async::Task<Semaphore::Permit> acquire(async::EventLoop& loop, async::Deadline deadline) {
    return permits_.acquire(loop, deadline);
  }

  // Whether more permits are held than the limit allows since it has shrunk.
  bool is_exceeded() const {
    const std::scoped_lock lock(mutex_);
    return permits_.held() > limit_;
  }

  // Counts the decreases. Take it before a request is sent.
  uint64_t epoch() const {
    const std::scoped_lock lock(mutex_);
    return epoch_;
  }

  // Halves the limit, but only once for all requests that were sent in the same epoch, and not while
  // no permit is held.
  void on_overload(uint64_t sent_in) {
    const std::scoped_lock lock(mutex_);
    if (sent_in != epoch_ || permits_.held() == 0) return;
    ++epoch_;
    set(std::max<size_t>(limit_ / 2, 1));
  }

  // Raises the limit by one after as many successes as the limit allows at once.
  void on_success() {
    const std::scoped_lock lock(mutex_);
    if (limit_ < most_ && ++successes_ >= limit_) set(limit_ + 1);
  }

 private:
  void set(size_t limit) {
    limit_ = limit;
    successes_ = 0;
    permits_.resize(limit);
  }

  const size_t most_;
  mutable std::mutex mutex_;
  size_t limit_;
  size_t successes_ = 0;
  uint64_t epoch_ = 0;
  Semaphore permits_;
};

}  // namespace strom::fs
