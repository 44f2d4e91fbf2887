// Semaphore: a bound on concurrent work that tasks of all loops share, first come first served. Any loop.
#pragma once

#include <deque>
#include <memory>
#include <mutex>

#include "fs/pending.h"

namespace strom::s3 {

class Semaphore {
 public:
  struct Release {
    void operator()(Semaphore* semaphore) const { semaphore->release(); }
  };
  using Permit = std::unique_ptr<Semaphore, Release>;

  explicit Semaphore(size_t permits) : free_(permits) {}

  // Null if the deadline passed or its owner stopped.
  async::Task<Permit> acquire(async::EventLoop& loop, async::Deadline deadline) {
    if (deadline.stopped() || deadline.passed(loop)) co_return nullptr;
    const auto waiter = take_or_enqueue(loop);
    if (waiter == nullptr) co_return Permit(this);
    const bool granted = (co_await waiter->wait(deadline)).has_value();
    co_return Permit(granted ? this : nullptr);
  }

 private:
  using Waiter = std::shared_ptr<fs::Pending<bool>>;

  Waiter take_or_enqueue(async::EventLoop& loop) {
    const std::scoped_lock lock(mutex_);
    if (free_ == 0) return waiters_.emplace_back(std::make_shared<fs::Pending<bool>>(loop));
    --free_;
    return nullptr;
  }

  void release() {
    const std::scoped_lock lock(mutex_);
    while (!waiters_.empty()) {
      const Waiter waiter = std::move(waiters_.front());
      waiters_.pop_front();
      if (waiter->set(true)) return;
    }
    ++free_;
  }

  std::mutex mutex_;
  size_t free_;
  std::deque<Waiter> waiters_;
};

}  // namespace strom::s3
