#include "server/groups/coordinator_loop.h"

#include <algorithm>
#include <utility>

#include "async/join.h"
#include "base/logging.h"

namespace strom::server {

using async::Task;

namespace {

// A tick may visit the whole state, so timeouts that are close together share one.
constexpr Millis kShortestCoordinatorTick{20};
// This bounds the time for which a request waits at a coordinator whose epoch has ended.
constexpr Millis kLongestCoordinatorTick{500};
constexpr Millis kCoordinatorRetryDelay{200};
constexpr size_t kMaxWaitingCoordinatorRequests = 50'000;

}  // namespace

CoordinatorLoop::CoordinatorLoop(async::TaskScope& scope, model::BucketId bucket, Names names)
    : scope_(scope), bucket_(bucket), names_(names), timer_(scope.loop()), writer_(scope.loop()) {}

Millis CoordinatorLoop::monotonic_time() const {
  return std::chrono::duration_cast<Millis>(async::Duration(scope_.loop().now().ns));
}

Task<void> CoordinatorLoop::run() {
  if (const Status loaded = co_await load(); !loaded.ok()) {
    if (loaded.code() == ErrorCode::kCorruptRecord) {
      log_warn(names_.logger, "failed to load {} bucket={} reason={}", names_.contents, bucket_,
               loaded.error().message);
    }
    close(loaded.error());
    // Until it has finished, requests get the same error and cause no further attempt.
    co_await async::sleep_for(scope_.loop(), kCoordinatorRetryDelay, &scope_.stop_source());
  } else {
    loaded_ = true;
    auto writer = async::start(scope_.loop(), keep_writing());
    for (Queued& request : std::exchange(queued_, {}))
      enqueue(request.expected, std::move(request.operation), std::move(request.release));
    co_await keep_time();
    co_await writer.join();
  }
  STROM_CHECK(closed_ && queued_.empty() && unconfirmed_.empty(), "a {} request was never released",
              names_.subject);
  co_await discard();
  finished_ = true;
}

bool CoordinatorLoop::is_open() {
  if (!closed_ && (scope_.stopping() || !is_leader())) {
    close(make_error(ErrorCode::kNotLeaderOrFollower, "this server no longer coordinates the {}; retry",
                     names_.subject));
  }
  return !closed_;
}

void CoordinatorLoop::close(Error reason) {
  if (closed_) return;
  closed_ = std::move(reason);
  abort_requests();
  for (Queued& request : std::exchange(queued_, {})) request.release(*closed_);
  for (Release& release : std::exchange(unconfirmed_, {})) release(*closed_);
  timer_.notify_all();
  writer_.notify_all();
}

void CoordinatorLoop::enqueue(Consistency expected, Operation operation, Release release) {
  if (!is_open()) return release(*closed_);
  const bool is_confirmed = expected == Consistency::kConfirmed;
  if (is_confirmed && write_failure_) return release(*write_failure_);
  if ((is_confirmed || !loaded_) && queued_.size() + unconfirmed_.size() >= kMaxWaitingCoordinatorRequests) {
    return release(make_error(ErrorCode::kStorageBackpressure,
                              "{} requests are waiting for the {}'s coordinator; retry",
                              kMaxWaitingCoordinatorRequests, names_.subject));
  }
  if (!loaded_) return queued_.push_back({expected, std::move(operation), std::move(release)});
  operation(std::move(release));
  notice_changes();
}

void CoordinatorLoop::notice_changes() {
  if (has_changes()) writer_.notify_all();
  if (next_deadline() < next_tick_) timer_.notify_all();
}

void CoordinatorLoop::finish(Consistency consistency, Release release) {
  if (closed_) return release(*closed_);
  if (consistency == Consistency::kImmediate) return release(Status());
  unconfirmed_.push_back(std::move(release));
  writer_.notify_all();
}

Task<void> CoordinatorLoop::keep_time() {
  while (is_open()) {
    const Millis time = monotonic_time();
    tick();
    if (has_changes()) writer_.notify_all();
    const Millis pause =
        std::clamp(next_deadline() - time, kShortestCoordinatorTick, kLongestCoordinatorTick);
    next_tick_ = time + pause;
    (void)co_await timer_.wait(scope_.deadline_after(pause));
  }
}

Task<bool> CoordinatorLoop::keep_writing() {
  while (is_open()) {
    if (!write_failure_ && unconfirmed_.empty() && !has_changes()) {
      (void)co_await writer_.wait(scope_.until_stopped());
      continue;
    }
    const bool has_rows = collect_changes();
    std::vector<Release> covered = std::exchange(unconfirmed_, {});
    Status written;
    if (has_rows || is_replicated()) written = co_await write_changes();
    for (Release& release : covered) release(written);
    if (written.ok()) {
      write_failure_.reset();
    } else if (is_open()) {
      write_failure_ = written.error();
      if (failure_log_.open(scope_.loop().now().ns)) {
        log_warn(names_.logger, "failed to store {}, retrying bucket={} reason={}", names_.contents, bucket_,
                 written.error().message);
      }
      co_await async::sleep_for(scope_.loop(), kCoordinatorRetryDelay, &scope_.stop_source());
    }
  }
  co_return true;
}

}  // namespace strom::server
