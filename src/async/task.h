// Task<T>: a coroutine that produces a T. It starts when it is awaited, and is awaited once:
//     T value = co_await function(arguments);
// or it is given to a TaskScope (async/scope.h), which starts it and waits for it before it goes away. A task
// that was started always runs to its end: cancelling means that its waits return early (async/deadline.h),
// so a coroutine frame is never destroyed while somebody holds its handle. Lives on: the event loop on which
// it was started; every awaitable of this module resumes it there. Exceptions don't cross tasks: one that
// reaches the end of a coroutine ends the process.
#pragma once

#include <coroutine>
#include <exception>
#include <new>
#include <optional>
#include <utility>

#include "async/frame_pool.h"
#include "base/check.h"

namespace strom::async {

template <class T>
class Task;

namespace internal {

struct PooledFrame {
  static void* operator new(size_t size) { return FramePool::allocate(size); }
  static void operator delete(void* frame, size_t size) noexcept { FramePool::free(frame, size); }
};

struct PromiseBase : PooledFrame {
  std::coroutine_handle<> continuation = std::noop_coroutine();

  struct FinalAwaiter {
    bool await_ready() const noexcept { return false; }
    template <class Promise>
    std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> handle) const noexcept {
      return handle.promise().continuation;
    }
    void await_resume() const noexcept {}
  };

  std::suspend_always initial_suspend() const noexcept { return {}; }
  FinalAwaiter final_suspend() const noexcept { return {}; }
  [[noreturn]] void unhandled_exception() const noexcept { std::terminate(); }
};

// The result is in a plain union, because a std::optional per result type is slow to compile.
template <class T>
struct Promise : PromiseBase {
  union {
    T result;
  };
  bool has_result = false;

  Promise() {}
  ~Promise() {
    if (has_result) result.~T();
  }
  Task<T> get_return_object();
  template <class U>
  void return_value(U&& value) {
    ::new (static_cast<void*>(&result)) T(std::forward<U>(value));
    has_result = true;
  }
  T take() { return std::move(result); }
};

template <>
struct Promise<void> : PromiseBase {
  Task<void> get_return_object();
  void return_void() const noexcept {}
  void take() const noexcept {}
};

}  // namespace internal

template <class T = void>
class [[nodiscard]] Task {
 public:
  using promise_type = internal::Promise<T>;
  using value_type = T;

  Task() = default;
  explicit Task(std::coroutine_handle<promise_type> handle) : handle_(handle) {}
  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  Task& operator=(Task&& other) noexcept {
    if (this != &other) {
      reset();
      handle_ = std::exchange(other.handle_, nullptr);
    }
    return *this;
  }
  ~Task() { reset(); }

  struct Awaiter {
    std::coroutine_handle<promise_type> handle;
    bool await_ready() const noexcept { return false; }
    std::coroutine_handle<> await_suspend(std::coroutine_handle<> awaiting) const noexcept {
      handle.promise().continuation = awaiting;
      return handle;
    }
    T await_resume() const { return handle.promise().take(); }
  };
  Awaiter operator co_await() && noexcept { return Awaiter{handle_}; }

 private:
  void reset() {
    if (handle_) std::exchange(handle_, nullptr).destroy();
  }
  std::coroutine_handle<promise_type> handle_ = nullptr;
};

template <class T>
Task<T> internal::Promise<T>::get_return_object() {
  return Task<T>(std::coroutine_handle<Promise<T>>::from_promise(*this));
}
inline Task<void> internal::Promise<void>::get_return_object() {
  return Task<void>(std::coroutine_handle<Promise<void>>::from_promise(*this));
}

// A task that has its value already: for functions that return a task, but often have nothing to wait for.
template <class T>
Task<T> ready(T value) {
  co_return value;
}

namespace internal {

// The outermost frame of a chain of tasks: starts at once and frees itself at its end. Only TaskScope,
// join.h and run_blocking.h use it, and all wait for it.
struct Root {
  struct promise_type : PooledFrame {
    Root get_return_object() const noexcept { return {}; }
    std::suspend_never initial_suspend() const noexcept { return {}; }
    std::suspend_never final_suspend() const noexcept { return {}; }
    void return_void() const noexcept {}
    [[noreturn]] void unhandled_exception() const noexcept { std::terminate(); }
  };
};

}  // namespace internal
}  // namespace strom::async
