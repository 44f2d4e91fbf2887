// QueryLimits: ends the process of sandboxed queries when a request reaches its time or memory limit, or the
// parent has died. Any thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>

#include <sys/types.h>

#include "serve/workers/request.h"
#include "sql/sql_engine.h"

namespace strom::app {

// Writes the error to standard error, and exits with status 2.
[[noreturn]] void exit_with_query_error(const Error& error);

class QueryLimits {
 public:
  // `exit` reports the error and ends the process. The main thread may be anywhere meanwhile.
  QueryLimits(pid_t parent, std::function<void(const Error&)> exit)
      : parent_(parent), exit_(std::move(exit)) {}

  // Runs on a thread of its own. DuckDB neither counts all its memory nor checks for interrupts everywhere,
  // so the limits end the process.
  [[noreturn]] void enforce();

  // Starts the request's time.
  void begin(const serve::WorkerRequest& request);
  // From now on a limit or SIGTERM first interrupts the engine, so that the write can report its count.
  void begin_write(sql::SqlEngine& engine);
  std::atomic<int64_t>& acknowledged() { return acknowledged_; }
  // Fails once the write has been told to stop.
  Status check();
  // Replaces the error that an interrupt or a lack of memory has caused with one that names the limit.
  Error explain(const Error& error);

  // The response is complete. The process now has a moment to release what the statement holds.
  void begin_cleanup();
  // Suspends the limits. False if the process should exit: it was told to stop, or has kept so much memory
  // that the next request would have noticeably less than its share.
  bool end();

 private:
  using Time = std::chrono::steady_clock::time_point;

  std::optional<Error> exceeded() const;
  Error memory_exceeded() const;
  Error with_count(Error error) const;

  const pid_t parent_;
  const std::function<void(const Error&)> exit_;
  std::atomic<int64_t> acknowledged_ = 0;
  std::mutex mutex_;  // guards the rest
  std::condition_variable begun_;
  std::optional<Time> deadline_;  // It is set during a request.
  Millis time_limit_{0};
  int64_t operator_bytes_ = 0;
  int64_t total_bytes_ = 0;
  sql::SqlEngine* writer_ = nullptr;
  std::optional<Error> stopped_;
  Time exit_at_ = Time::max();
};

}  // namespace strom::app
