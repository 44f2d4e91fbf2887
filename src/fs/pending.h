// Pending<T>: a value that any thread hands to a task, which may stop waiting for it at a deadline. Both ends
// hold it by shared_ptr. Once wait() has returned, set() no longer touches the loop.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string_view>

#include "async/task.h"
#include "async/wait_list.h"
#include "base/result.h"

namespace strom::fs {

template <class T>
class Pending : public std::enable_shared_from_this<Pending<T>> {
 public:
  explicit Pending(async::EventLoop& loop) : loop_(loop) {}

  // Any thread. False if there is a value already, or the task has stopped waiting.
  bool set(T value) {
    const std::scoped_lock lock(mutex_);
    if (closed_) return false;
    closed_ = true;
    value_.emplace(std::move(value));
    if (waiter_ != nullptr) loop_.post([self = this->shared_from_this()] { self->wake(); });
    return true;
  }

  // Any thread, before set().
  bool abandoned() const {
    const std::scoped_lock lock(mutex_);
    return closed_;
  }

  // The loop's thread, once. Nothing if the deadline passed or its owner stopped.
  async::Task<std::optional<T>> wait(async::Deadline deadline) {
    async::WaitList waiter(loop_);
    if (enter(waiter)) (void)co_await waiter.wait(deadline);
    const std::scoped_lock lock(mutex_);
    waiter_ = nullptr;
    closed_ = true;
    co_return std::move(value_);
  }

 private:
  bool enter(async::WaitList& waiter) {
    const std::scoped_lock lock(mutex_);
    if (!closed_) waiter_ = &waiter;
    return !closed_;
  }
  void wake() {
    if (waiter_ != nullptr) waiter_->notify_all();
  }

  async::EventLoop& loop_;
  mutable std::mutex mutex_;
  bool closed_ = false;
  std::optional<T> value_;
  async::WaitList* waiter_ = nullptr;  // written only on the loop
};

// The error of a call on `object` that ended at its deadline.
inline Error interrupted(std::string_view object, const async::Deadline& deadline) {
  if (deadline.stopped()) return make_error(ErrorCode::kStorage, "access to {} was cancelled", object);
  return make_error(ErrorCode::kRequestTimeOut, "access to {} timed out", object);
}

}  // namespace strom::fs
