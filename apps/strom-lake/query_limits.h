// QueryLimits: ends the process of a sandboxed query, with its response or at its time or memory limit. Any
// thread.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>

#include <sys/types.h>

#include "serve/workers/request.h"
#include "sql/sql_engine.h"

namespace strom::app {

// Writes the response, or the error, and ends the process. Only the first caller gets to write.
[[noreturn]] void end_query(const serve::WorkerRequest& request, const Result<std::string>& response);

class QueryLimits {
 public:
  QueryLimits(const serve::WorkerRequest& request, pid_t parent) : request_(request), parent_(parent) {}

  // Runs on a thread of its own. DuckDB neither counts all its memory nor checks for interrupts everywhere,
  // so the limits end the process.
  [[noreturn]] void enforce();

  // From now on a limit or SIGTERM first interrupts the engine, so that the write can report its count.
  void begin_write(sql::SqlEngine& engine);
  std::atomic<int64_t>& acknowledged() { return acknowledged_; }
  // Fails once the write has been told to stop.
  Status check();
  // Replaces the error that an interrupt or a lack of memory has caused with one that names the limit.
  Error explain(const Error& error);

 private:
  std::optional<Error> exceeded(std::chrono::steady_clock::time_point deadline) const;
  Error memory_exceeded() const;
  Error with_count(Error error) const;

  const serve::WorkerRequest& request_;
  const pid_t parent_;
  std::atomic<sql::SqlEngine*> writer_ = nullptr;
  std::atomic<int64_t> acknowledged_ = 0;
  std::mutex mutex_;
  std::optional<Error> stopped_;
};

}  // namespace strom::app
