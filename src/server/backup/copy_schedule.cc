#include "server/backup/copy_schedule.h"

#include <algorithm>

#include "base/logging.h"
#include "coordinator/lake/ports.h"
#include "coordinator/lake/rules.h"
#include "server/core/status_messages.h"

namespace strom::server::backup {

using async::Task;

namespace {

constexpr Millis kSchedulePollPause = std::chrono::seconds(1);
constexpr Millis kFirstCopyRetry = std::chrono::seconds(10);
// A copy is overdue when it is this much older than three intervals.
constexpr Millis kCopyGrace = std::chrono::minutes(10);

}  // namespace

CopySchedule::CopySchedule(const Services& home, coordinator::Coordinator& coordinator, const CopyHold& hold,
                           std::string directory, const MetricScope& metrics)
    : home_(home),
      coordinator_(coordinator),
      hold_(hold),
      directory_(std::move(directory)),
      interval_(coordinator.settings().options.get(option::kBackupCopyInterval)),
      time_(metrics.gauge("backupCopyTimeSeconds",
                          "Unix time of the newest checkpoint that was copied; 0 without a copy.")),
      failing_(metrics.gauge("backupCopyFailing", "1 while scheduled copies of the backup fail, else 0.")),
      scope_(home.loop()) {}

void CopySchedule::start(std::string server) {
  scope_.spawn(keep_metrics());
  if (!directory_.empty() && home_.facts().lake != nullptr) scope_.spawn(run(std::move(server)));
}

std::optional<Millis> CopySchedule::age() const {
  const std::optional<CopyRecord>& last = hold_.last_copy();
  if (!last) return std::nullopt;
  return Millis(home_.now().value - last->time.value);
}

// A standby coordinator must not go on reporting its last term.
Task<void> CopySchedule::keep_metrics() {
  while (!scope_.stopping()) {
    const std::optional<CopyRecord>& last = hold_.last_copy();
    time_.set(last ? static_cast<double>(last->time.value) / 1000 : 0);
    failing_.set(outcome_.ok() ? 0 : 1);
    co_await async::sleep_for(scope_.loop(), kSchedulePollPause, &scope_.stop_source());
  }
  time_.set(0);
  failing_.set(0);
}

// The time of the last copy is in the metadata store, so restarts neither repeat nor postpone a copy.
Task<void> CopySchedule::run(std::string server) {
  const Options& options = coordinator_.settings().options;
  Millis retry = kFirstCopyRetry;
  while (co_await async::sleep_for(scope_.loop(), std::min(kSchedulePollPause, interval_),
                                   &scope_.stop_source()) == async::WaitResult::kTimeout) {
    if (!hold_.is_loaded() || hold_.holder()) continue;
    // A time in the future comes from a wrong clock.
    if (const std::optional<Millis> passed = age(); passed && std::chrono::abs(*passed) < interval_) {
      outcome_ = Status();
      continue;
    }
    Status done = co_await home_.facts().lake->copy_backup(
        {"backup", "copy", "--supervised", "--server", server, "--keep",
         fmt::format("{}ms", options.get(option::kBackupCopyKeepTime).count()), "--",
         options.get(option::kBackupCopyDir)},
        coordinator::lake_config(coordinator_.state(), coordinator_.settings()).child_options(),
        scope_.stop_source());
    if (scope_.stopping()) break;
    outcome_ = std::move(done);
    if (outcome_.ok()) {
      retry = kFirstCopyRetry;
      continue;
    }
    log_warn("backup", "copy failed, retrying directory={} reason={}", directory_, outcome_.error().message);
    co_await async::sleep_for(scope_.loop(), std::min(retry, interval_), &scope_.stop_source());
    retry = std::min(2 * retry, interval_);
  }
}

void CopySchedule::add_status(proto::PbBackupStatus& status) const {
  if (const std::optional<CopyRecord>& last = hold_.last_copy()) {
    status.set_copy_directory(last->destination);
    status.set_copy_ms(last->time.value);
  }
  if (!directory_.empty()) status.set_copy_directory(directory_);
  if (const std::optional<CopyRecord>& holder = hold_.holder())
    status.set_copying_since_ms(holder->time.value);
  if (!outcome_.ok()) status.set_copy_error(outcome_.error().message);
}

void CopySchedule::add_issues(proto::GetClusterStatusResponse& response) const {
  if (directory_.empty()) return;
  const std::optional<Millis> passed = age();
  const std::string state =
      passed ? fmt::format("the newest copy in {} is {} min old", directory_, passed->count() / 60'000)
             : fmt::format("{} has no copy yet", directory_);
  if (!outcome_.ok()) {
    add_issue(response, Severity::kYellow, "backup_copy_failing",
              fmt::format("copies of the backup fail, and {}: {}", state, outcome_.error().message));
    return;
  }
  // A first copy that hangs is as old as its hold.
  const std::optional<CopyRecord>& holder = hold_.holder();
  const Millis waited = passed.value_or(holder ? Millis(home_.now().value - holder->time.value) : Millis(0));
  if ((waited - kCopyGrace) / 3 > interval_)
    add_issue(response, Severity::kYellow, "backup_copy_overdue", state);
}

}  // namespace strom::server::backup
