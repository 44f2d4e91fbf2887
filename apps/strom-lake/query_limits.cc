#include "query_limits.h"

#include <csignal>
#include <thread>

#include <unistd.h>

#include "base/quantity.h"
#include "cli/output/row_sink.h"
#include "process/own_memory.h"

namespace strom::app {

namespace {

constexpr Millis kWatchInterval{10};
// A write that is stopping may exceed its memory limit by this much.
constexpr int64_t kStoppingWriteBytes = int64_t{64} << 20;

std::atomic<bool> query_terminated = false;

}  // namespace

void end_query(const serve::WorkerRequest& request, const Result<std::string>& response) {
  static std::mutex first;
  first.lock();
  if (request.format == "arrow" && !response.ok()) {
    (void)write_out(stderr, serve::worker_error_json(response.error()));
    _exit(2);
  }
  const std::string text = response.ok() ? *response : serve::worker_error_json(response.error());
  _exit(write_out(stdout, text).ok() ? 0 : 1);
}

Error QueryLimits::memory_exceeded() const {
  return make_error(sql::kQueryOutOfMemory,
                    "the query exceeded its memory limit of {}; simplify it, or run it with strom sql",
                    format_memory_size(request_.memory_limit_bytes));
}

std::optional<Error> QueryLimits::exceeded(std::chrono::steady_clock::time_point deadline) const {
  if (process::anonymous_bytes() > request_.memory_limit_bytes + request_.scan_memory_bytes)
    return memory_exceeded();
  if (std::chrono::steady_clock::now() >= deadline) {
    return make_error(sql::kQueryInterrupted,
                      "the query exceeded its time limit of {}; narrow it, or run it with strom sql",
                      format_duration(request_.time_limit));
  }
  if (query_terminated) return Error{sql::kQueryInterrupted, "the query was cancelled"};
  return std::nullopt;
}

Error QueryLimits::with_count(Error error) const {
  if (writer_ != nullptr) {
    error.message += fmt::format(". {} rows were acknowledged; rows that were in flight may be written too",
                                 acknowledged_.load());
  }
  return error;
}

void QueryLimits::enforce() {
  const auto deadline = std::chrono::steady_clock::now() + request_.time_limit;
  std::optional<Error> reason;
  auto end_at = std::chrono::steady_clock::time_point::max();
  while (true) {
    std::this_thread::sleep_for(kWatchInterval);
    if (getppid() != parent_) _exit(1);
    if (!reason) reason = exceeded(deadline);
    if (!reason) continue;
    const auto now = std::chrono::steady_clock::now();
    end_at = std::min(end_at, now + serve::kWorkerWriteGrace);
    const std::scoped_lock lock(mutex_);
    stopped_ = reason;
    if (writer_ == nullptr || now >= end_at ||
        process::anonymous_bytes() >
            request_.memory_limit_bytes + request_.scan_memory_bytes + kStoppingWriteBytes)
      end_query(request_, with_count(*reason));
    // It is repeated because the engine forgets an interrupt when it begins a statement.
    writer_.load()->interrupt();
  }
}

void QueryLimits::begin_write(sql::SqlEngine& engine) {
  const std::scoped_lock lock(mutex_);
  writer_ = &engine;
  std::signal(SIGTERM, [](int) { query_terminated = true; });
}

Status QueryLimits::check() {
  const std::scoped_lock lock(mutex_);
  return stopped_ ? Status(*stopped_) : Status();
}

Error QueryLimits::explain(const Error& error) {
  if (const Status running = check(); !running.ok()) return with_count(running.error());
  // DuckDB's own message recommends settings that the sandbox has locked.
  return error.code == sql::kQueryOutOfMemory ? with_count(memory_exceeded()) : error;
}

}  // namespace strom::app
