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
constexpr Millis kQueryCleanupTime{1'000};
// A write that is stopping may exceed its memory limit by this much.
constexpr int64_t kStoppingWriteBytes = int64_t{64} << 20;
// A process may keep this much between requests, plus an eighth of its limits.
constexpr int64_t kIdleQueryProcessBytes = int64_t{48} << 20;

std::atomic<bool> query_terminated = false;

}  // namespace

void exit_with_query_error(const Error& error) {
  (void)write_out(stderr, serve::worker_error_json(error));
  _exit(2);
}

Error QueryLimits::memory_exceeded() const {
  return make_error(sql::kQueryOutOfMemory,
                    "the query exceeded its memory limit of {}; simplify it, raise strom.sql.spill-size (in "
                    "strom flight, --spill-size) if "
                    "it sorts, joins or groups many rows, or run it with strom sql",
                    format_memory_size(operator_bytes_));
}

std::optional<Error> QueryLimits::exceeded() const {
  if (process::anonymous_bytes() > total_bytes_) return memory_exceeded();
  if (std::chrono::steady_clock::now() >= *deadline_) return serve::time_limit_error(time_limit_);
  if (query_terminated) return serve::cancellation_error();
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
  while (true) {
    std::this_thread::sleep_for(kWatchInterval);
    std::unique_lock lock(mutex_);
    if (!deadline_) {
      // Between requests, the end of the input tells of the parent's death.
      begun_.wait(lock, [this] { return deadline_.has_value(); });
      continue;
    }
    if (getppid() != parent_) _exit(1);
    if (!stopped_) stopped_ = exceeded();
    if (!stopped_) continue;
    const Time now = std::chrono::steady_clock::now();
    exit_at_ = std::min(exit_at_, now + serve::kWorkerWriteGrace);
    if (writer_ == nullptr || now >= exit_at_ ||
        process::anonymous_bytes() > total_bytes_ + kStoppingWriteBytes) {
      exit_(with_count(*stopped_));
    } else {
      // It is repeated because the engine forgets an interrupt when it begins a statement.
      writer_->interrupt();
    }
  }
}

void QueryLimits::begin(const serve::WorkerRequest& request) {
  const std::scoped_lock lock(mutex_);
  acknowledged_ = 0;
  time_limit_ = request.time_limit;
  operator_bytes_ = request.memory_limit_bytes;
  total_bytes_ = request.memory_limit_bytes + request.scan_memory_bytes;
  deadline_ = std::chrono::steady_clock::now() + time_limit_;
  begun_.notify_one();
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
  const std::scoped_lock lock(mutex_);
  if (stopped_) return with_count(*stopped_);
  // DuckDB's own message recommends settings that the sandbox has locked.
  return error.code == sql::kQueryOutOfMemory ? with_count(memory_exceeded()) : error;
}

void QueryLimits::begin_cleanup() {
  const std::scoped_lock lock(mutex_);
  if (std::exchange(writer_, nullptr) != nullptr) std::signal(SIGTERM, SIG_DFL);
  deadline_ = std::chrono::steady_clock::now() + kQueryCleanupTime;
}

bool QueryLimits::end() {
  const std::scoped_lock lock(mutex_);
  deadline_.reset();
  return !stopped_ && !query_terminated &&
         process::anonymous_bytes() <= kIdleQueryProcessBytes + total_bytes_ / 8;
}

}  // namespace strom::app
