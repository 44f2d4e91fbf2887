#include "server/groups/group_coordinator.h"

#include <algorithm>
#include <utility>

#include "base/display_text.h"
#include "base/logging.h"

namespace strom::server {

using async::Task;

namespace {

constexpr Millis kGroupExpiryInterval = std::chrono::minutes(1);

}  // namespace

GroupCoordinator::GroupCoordinator(async::TaskScope& scope, const Clock& clock, model::BucketId bucket,
                                   std::unique_ptr<GroupStore> store, const kafka::GroupLimits& limits,
                                   kafka::TopicLookup topics, IsMirrored is_mirrored)
    : CoordinatorLoop(scope, bucket, {.logger = "groups", .contents = "consumer groups", .subject = "group"}),
      clock_(clock),
      store_(std::move(store)),
      is_mirrored_(std::move(is_mirrored)),
      expiry_interval_(std::min(kGroupExpiryInterval, limits.offset_retention)),
      groups_(std::make_unique<kafka::GroupSet>(limits, std::move(topics))) {}

kafka::GroupTime GroupCoordinator::now() const {
  return {monotonic_time(), model::Timestamp(clock_.wall_ms())};
}

void GroupCoordinator::submit(GroupRequest request) {
  const GroupConsistency consistency = request.consistency;
  auto execute = [this, consistency, operation = std::move(request.operation)](Release release) mutable {
    operation(*groups_, now(), [this, consistency, release = std::move(release)]() mutable {
      finish(consistency, std::move(release));
    });
  };
  enqueue(consistency, std::move(execute), std::move(request.release));
}

Task<Status> GroupCoordinator::load() {
  STROM_CO_TRY(
      co_await store_->load([this](kafka::GroupRow row) { groups_->restore(std::move(row), now()); }));
  log_info("groups", "loaded consumer groups bucket={} groups={}", bucket(), groups_->entries().size());
  next_expiry_ = monotonic_time() + expiry_interval_;
  co_return Status();
}

void GroupCoordinator::tick() {
  const kafka::GroupTime time = now();
  groups_->tick(time);
  if (time.monotonic < next_expiry_) return;
  next_expiry_ = time.monotonic + expiry_interval_;
  if (is_mirrored_) groups_->release_copies(time, is_mirrored_);
  const auto may_exist = [this](const model::TableBucket& bucket) { return store_->may_exist(bucket); };
  for (const std::string& id : groups_->expire(time, may_exist))
    log_info("groups", "deleted an expired consumer group group={}", excerpt(id, kafka::kMaxGroupNameBytes));
}

bool GroupCoordinator::collect_changes() {
  for (kafka::GroupRow& row : groups_->take_changes()) unstored_.push_back(std::move(row));
  return !unstored_.empty();
}

Task<Status> GroupCoordinator::write_changes() {
  STROM_CO_TRY(co_await store_->write(unstored_));
  unstored_ = std::vector<kafka::GroupRow>();
  co_return Status();
}

Task<void> GroupCoordinator::discard() {
  unstored_ = std::vector<kafka::GroupRow>();
  groups_.reset();
  store_.reset();
  co_return;
}

}  // namespace strom::server
