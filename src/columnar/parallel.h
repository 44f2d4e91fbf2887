// Runs independent, blocking jobs on several threads. Any thread except an event loop.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>

#include "async/thread_worker.h"
#include "base/result.h"

namespace strom::columnar {

// Calls `job` with each number below `count`, but starts none after a failure. Returns the first error.
inline Status run_in_parallel(size_t count, size_t threads, const std::function<Status(size_t)>& job) {
  std::atomic<size_t> next = 0;
  std::mutex mutex;
  Status outcome;
  const auto work = [&] {
    for (size_t index = next++; index < count; index = next++) {
      Status done = job(index);
      if (done.ok()) continue;
      next = count;
      const std::scoped_lock lock(mutex);
      if (outcome.ok()) outcome = std::move(done);
    }
  };
  {
    std::optional<async::ThreadWorker> pool;
    if (threads = std::min(threads, count); threads > 1) pool.emplace(threads - 1, "lake-job");
    for (size_t i = 1; i < threads; ++i) pool->submit(work);
    work();
  }
  return outcome;
}

}  // namespace strom::columnar
