// Semaphore: a bound on concurrent work that tasks of all loops share, first come first served. Any loop.
#pragma once

#include <deque>
#include <memory>
#include <mutex>

#include "fs/pending.h"

namespace strom::fs {

class Semaphore {
 public:
  struct Release {
    void operator()(Semaphore* semaphore) const { semaphore->release(); }
  };
  // It may be dropped on any thread.
  using Permit = std::unique_ptr<Semaphore, Release>;

  explicit Semaphore(size_t permits) : permits_(permits) {}

  // Null if the deadline passed or its owner stopped.
  async::Task<Permit> acquire(async::EventLoop& loop, async::Deadline deadline) {
    if (deadline.stopped() || deadline.passed(loop)) co_return nullptr;
    const auto waiter = take_or_enqueue(loop);
    if (waiter == nullptr) co_return Permit(this);
    const bool granted = (co_await waiter->wait(deadline)).has_value();
    co_return Permit(granted ? this : nullptr);
  }

  size_t held() const {
    const std::scoped_lock lock(mutex_);
    return held_;
  }

  // Permits that are held beyond a lower number stay valid.
  void resize(size_t permits) {
    const std::scoped_lock lock(mutex_);
    permits_ = permits;
    serve();
  }

 private:
  using Waiter = std::shared_ptr<Pending<bool>>;

  Waiter take_or_enqueue(async::EventLoop& loop) {
    const std::scoped_lock lock(mutex_);
    if (held_ >= permits_) return waiters_.emplace_back(std::make_shared<Pending<bool>>(loop));
    ++held_;
    return nullptr;
  }

  void release() {
    const std::scoped_lock lock(mutex_);
    --held_;
    serve();
  }

  void serve() {
    for (; held_ < permits_ && !waiters_.empty(); waiters_.pop_front()) {
      if (waiters_.front()->set(true)) ++held_;
    }
  }

  mutable std::mutex mutex_;
  size_t permits_;
  size_t held_ = 0;
  std::deque<Waiter> waiters_;
};

}  // namespace strom::fs
