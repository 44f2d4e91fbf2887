#include "server/groups/group_coordinator.h"

#include <algorithm>
#include <utility>

#include "async/join.h"
#include "base/display_text.h"
#include "base/logging.h"

namespace strom::server {

using async::Task;

namespace {

// A tick visits every group, so timeouts that are close together share one.
constexpr Millis kShortestGroupTick{20};
// This bounds the time for which a join waits at a coordinator whose epoch has ended.
constexpr Millis kLongestGroupTick{500};
constexpr Millis kGroupExpiryInterval = std::chrono::minutes(1);
constexpr Millis kGroupRetryDelay{200};
constexpr size_t kMaxWaitingGroupRequests = 50'000;

}  // namespace

GroupCoordinator::GroupCoordinator(async::TaskScope& scope, const Clock& clock, model::BucketId bucket,
                                   std::unique_ptr<GroupStore> store, const kafka::GroupLimits& limits)
    : scope_(scope),
      clock_(clock),
      bucket_(bucket),
      store_(std::move(store)),
      expiry_interval_(std::min(kGroupExpiryInterval, limits.offset_retention)),
      groups_(std::make_unique<kafka::GroupSet>(limits)),
      timer_(scope.loop()),
      writer_(scope.loop()) {}

kafka::GroupTime GroupCoordinator::now() const {
  return {std::chrono::duration_cast<Millis>(async::Duration(scope_.loop().now().ns)),
          model::Timestamp(clock_.wall_ms())};
}

Task<void> GroupCoordinator::run() {
  if (const Status loaded = co_await load(); !loaded.ok()) {
    close(loaded.error());
    // Until it has finished, requests get the same error and cause no further attempt.
    co_await async::sleep_for(scope_.loop(), kGroupRetryDelay, &scope_.stop_source());
  } else {
    auto writer = async::start(scope_.loop(), keep_writing());
    for (GroupRequest& request : std::exchange(queued_, {})) submit(std::move(request));
    co_await keep_time();
    co_await writer.join();
  }
  STROM_CHECK(closed_ && queued_.empty() && unconfirmed_.empty(), "a group request was never released");
  groups_.reset();
  store_.reset();
  finished_ = true;
}

Task<Status> GroupCoordinator::load() {
  const Status loaded =
      co_await store_->load([this](kafka::GroupRow row) { groups_->restore(std::move(row), now()); });
  loaded_ = loaded.ok();
  if (loaded_) {
    log_info("groups", "loaded consumer groups bucket={} groups={}", bucket_, groups_->entries().size());
  } else if (loaded.code() == ErrorCode::kCorruptRecord) {
    log_warn("groups", "failed to load consumer groups bucket={} reason={}", bucket_, loaded.error().message);
  }
  co_return loaded;
}

bool GroupCoordinator::is_open() {
  if (!closed_ && (scope_.stopping() || !store_->is_leader()))
    close(make_error(ErrorCode::kNotLeaderOrFollower, "this server no longer coordinates the group; retry"));
  return !closed_;
}

void GroupCoordinator::close(Error reason) {
  if (closed_) return;
  closed_ = std::move(reason);
  groups_->abort_requests(kafka::Code::kNotCoordinator);
  for (GroupRequest& request : std::exchange(queued_, {})) request.release(*closed_);
  for (Release& release : std::exchange(unconfirmed_, {})) release(*closed_);
  timer_.notify_all();
  writer_.notify_all();
}

void GroupCoordinator::submit(GroupRequest request) {
  if (!is_open()) return request.release(*closed_);
  const bool is_confirmed = request.consistency == GroupConsistency::kConfirmed;
  if (is_confirmed && write_failure_) return request.release(*write_failure_);
  if ((is_confirmed || !loaded_) && queued_.size() + unconfirmed_.size() >= kMaxWaitingGroupRequests) {
    return request.release(make_error(ErrorCode::kStorageBackpressure,
                                      "{} requests are waiting for the group's coordinator; retry",
                                      kMaxWaitingGroupRequests));
  }
  if (!loaded_) return queued_.push_back(std::move(request));
  execute(std::move(request));
}

void GroupCoordinator::execute(GroupRequest request) {
  request.operation(
      *groups_, now(),
      [this, consistency = request.consistency, release = std::move(request.release)]() mutable {
        finish(consistency, std::move(release));
      });
  if (groups_->has_changes()) writer_.notify_all();
  if (groups_->next_deadline() < next_tick_) timer_.notify_all();
}

void GroupCoordinator::finish(GroupConsistency consistency, Release release) {
  if (closed_) return release(*closed_);
  if (consistency == GroupConsistency::kImmediate) return release(Status());
  unconfirmed_.push_back(std::move(release));
  writer_.notify_all();
}

Task<void> GroupCoordinator::keep_time() {
  Millis next_expiry = now().monotonic + expiry_interval_;
  while (is_open()) {
    const kafka::GroupTime time = now();
    groups_->tick(time);
    if (time.monotonic >= next_expiry) {
      next_expiry = time.monotonic + expiry_interval_;
      const auto may_exist = [this](const model::TableBucket& bucket) { return store_->may_exist(bucket); };
      for (const std::string& id : groups_->expire(time, may_exist))
        log_info("groups", "deleted an expired consumer group group={}", printable(id));
    }
    if (groups_->has_changes()) writer_.notify_all();
    const Millis pause =
        std::clamp(groups_->next_deadline() - time.monotonic, kShortestGroupTick, kLongestGroupTick);
    next_tick_ = time.monotonic + pause;
    (void)co_await timer_.wait(scope_.deadline_after(pause));
  }
}

Task<bool> GroupCoordinator::keep_writing() {
  std::vector<kafka::GroupRow> rows;  // not known to be stored
  while (is_open()) {
    if (!write_failure_ && unconfirmed_.empty() && !groups_->has_changes()) {
      (void)co_await writer_.wait(scope_.until_stopped());
      continue;
    }
    for (kafka::GroupRow& row : groups_->take_changes()) rows.push_back(std::move(row));
    std::vector<Release> covered = std::exchange(unconfirmed_, {});
    Status written;
    if (!rows.empty() || store_->is_replicated()) written = co_await store_->write(rows);
    for (Release& release : covered) release(written);
    if (written.ok()) {
      rows = std::vector<kafka::GroupRow>();
      write_failure_.reset();
    } else if (is_open()) {
      write_failure_ = written.error();
      if (failure_log_.open(scope_.loop().now().ns)) {
        log_warn("groups", "failed to store consumer groups, retrying bucket={} reason={}", bucket_,
                 written.error().message);
      }
      co_await async::sleep_for(scope_.loop(), kGroupRetryDelay, &scope_.stop_source());
    }
  }
  co_return true;
}

}  // namespace strom::server
