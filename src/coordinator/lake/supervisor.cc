#include "coordinator/lake/supervisor.h"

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
  if (running_ != nullptr) running_->request_stop();
  changed_.notify_all();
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
  if (running_ != nullptr && worker == name_) error_.clear();
}

Task<void> WorkerSupervisor::run(std::string name_prefix) {
  async::Duration delay = kFirstRestartDelay;
  for (int64_t starts = 0; !scope_.stopping();) {
    if (!wanted_) {
      co_await changed_.wait(scope_.until_stopped());
      continue;
    }
    name_ = fmt::format("{}-{}", name_prefix, ++starts);
    model::Properties options = *wanted_;
    options.set("strom.lake.worker-name", name_);
    log_info("coordinator", "starting the tiering worker name={}", name_);
    const async::Instant began = scope_.loop().now();
    async::StopSource stop;
    running_ = &stop;
    const std::string reason = co_await port_.run_worker(server_, std::move(options), stop);
    running_ = nullptr;
    if (stop.stop_requested()) {
      log_info("coordinator", "stopped the tiering worker name={}", name_);
      on_exit_(name_, "the tiering worker was restarted with new options");
      continue;
    }
    error_ = reason;
    on_exit_(name_, reason);
    if (scope_.loop().now() - began > kLongestRestartDelay) delay = kFirstRestartDelay;
    log_warn("coordinator", "tiering worker exited, restarting name={} delay_ms={} reason={}", name_,
             std::chrono::duration_cast<Millis>(delay).count(), reason);
    co_await changed_.wait(scope_.deadline_after(delay));
    delay = std::min(2 * delay, kLongestRestartDelay);
  }
}

}  // namespace strom::coordinator
