#include "coordinator/lake/supervisor.h"

#include "async/backoff.h"
#include "base/logging.h"

namespace strom::coordinator {

using async::Task;

namespace {

constexpr async::Duration kFirstRestartDelay = std::chrono::milliseconds(100);
constexpr async::Duration kLongestRestartDelay = std::chrono::seconds(10);

}  // namespace

void WorkerSupervisor::want(std::optional<model::Properties> options) {
  if (options == wanted_) return;
  wanted_ = std::move(options);
  error_.clear();
  replacing_ = false;
  if (running_ != nullptr) running_->request_stop();
  changed_.notify_all();
}

void WorkerSupervisor::replace(std::string reason) {
  if (running_ == nullptr || running_->stop_requested()) return;
  replacing_ = true;
  error_ = std::move(reason);
  running_->request_stop();
}

void WorkerSupervisor::request_stop() {
  scope_.request_stop();
  if (running_ != nullptr) running_->request_stop();
}

Task<void> WorkerSupervisor::stop() {
  request_stop();
  return scope_.stop();
}

void WorkerSupervisor::heard_from(const std::string& worker) {
  if (running_ != nullptr && worker == name_ && !replacing_) error_.clear();
}

Task<void> WorkerSupervisor::run(std::string name_prefix) {
  async::Backoff backoff({kFirstRestartDelay, kLongestRestartDelay});
  for (int64_t starts = 0; !scope_.stopping();) {
    if (!wanted_) {
      co_await changed_.wait(scope_.until_stopped());
      continue;
    }
    name_ = fmt::format("{}-{}", name_prefix, ++starts);
    log_info("coordinator", "starting the {} worker name={}", kind_, name_);
    const async::Instant began = scope_.loop().now();
    async::StopSource stop;
    running_ = &stop;
    std::string reason = co_await launch_(name_, *wanted_, stop);
    running_ = nullptr;
    if (std::exchange(replacing_, false)) {
      reason = error_;
    } else if (stop.stop_requested()) {
      log_info("coordinator", "stopped the {} worker name={}", kind_, name_);
      on_exit_(name_, fmt::format("the {} worker was restarted with new options", kind_));
      continue;
    }
    error_ = reason;
    ++failures_;
    on_exit_(name_, reason);
    if (scope_.loop().now() - began > kLongestRestartDelay) backoff.reset();
    const async::Duration delay = backoff.next(0);
    log_warn("coordinator", "{} worker exited, restarting name={} delay_ms={} reason={}", kind_, name_,
             std::chrono::duration_cast<Millis>(delay).count(), reason);
    co_await changed_.wait(scope_.deadline_after(delay));
  }
}

}  // namespace strom::coordinator
