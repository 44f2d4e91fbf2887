#include "replica/lake_state.h"

#include <algorithm>

#include "format/log_batch.h"
#include "model/lake_lineage.h"
#include "remote/compaction/plan.h"
#include "replica/replica.h"

namespace strom::replica {

using async::Task;
using model::Offset;

void LakeState::set_end(Offset end, model::Timestamp since) {
  progress_.advance(end, since, replica_.table().options.lake_release_log_after);
}

std::optional<LakeLag> LakeState::last_lag(model::Timestamp now) const {
  if (!replica_.table().options.lake_enabled || !end()) return std::nullopt;
  const Offset target = replica_.readable_end();
  LakeLag lag{std::min(std::max(*end(), floor_), target), target};
  if (lag.rows() > 0 && oldest_untiered_ && oldest_untiered_->first == lag.lake_end)
    lag.age = Millis(std::max<int64_t>(now - oldest_untiered_->second, 0));
  return lag;
}

Task<Result<std::optional<LakeLag>>> LakeState::lag(model::Timestamp now) {
  auto self = replica_.shared_from_this();
  std::optional<LakeLag> lag = last_lag(now);
  if (!lag || lag->rows() == 0 || (oldest_untiered_ && oldest_untiered_->first == lag->lake_end))
    co_return lag;
  Offset first = lag->lake_end;
  if (first < replica_.log().start_offset())
    first = std::max(first, STROM_CO_TRY(co_await replica_.tiers().start()));
  // Rows of a log table that expired before it was first tiered are no lag. A KV store still has its rows.
  if (*end() == Offset(0) && !replica_.table().has_primary_key()) floor_ = first;
  const Offset lake_end = std::max(lag->lake_end, floor_);
  if (first < replica_.high_watermark() && !replica_.is_closed()) {
    const log::ReadResult read = STROM_CO_TRY(co_await replica_.tiers().read(
        {.from = first, .upper_bound = replica_.high_watermark(), .max_bytes = 1}));
    const auto header = format::LogBatchHeader::parse(read.records.view());
    if (header.ok()) oldest_untiered_ = {lake_end, header->commit_timestamp};
  }
  co_return last_lag(now);
}

std::optional<Offset> LakeState::request_clearance(model::Timestamp now) {
  if (replica_.is_closed() || !replica_.table().options.lake_enabled || !end() ||
      *end() > replica_.log().next_offset()) {
    cleared_ = Offset(0);
    return std::nullopt;
  }
  remote::Retention rule = replica_.retention(now);
  rule.lake_end = *end();
  Offset due(0);
  for (const log::SegmentInfo& segment : replica_.log().segments()) {
    if (segment.active || segment.end_offset > rule.keep_from) break;
    if (rule.may_drop(segment.end_offset, std::min(segment.max_timestamp, rule.aged_from(segment))))
      due = segment.end_offset;
  }
  if (const auto& remote = replica_.tiers().last_remote(); remote != nullptr && replica_.is_leader()) {
    if (const size_t expired = rule.expired_count(remote->manifest); expired > 0)
      due = std::max(due, remote->manifest.segments[expired - 1].logical_end);
    // Compaction removes rows too, and the lake is to have every one of them.
    if (const auto plan = remote::plan_compaction(remote->manifest, replica_.log().start_offset(),
                                                  replica_.table().options.topic, rule))
      due = std::max(due, std::min(plan->dirty_end, rule.lake_end));
  }
  cleared_ = std::min(cleared_, due);
  return due > cleared_ ? std::optional(due) : std::nullopt;
}

void LakeState::apply_to(remote::Retention& retention) const {
  const model::TableOptions& options = replica_.table().options;
  if (!options.lake_enabled) return;
  retention.lake_end = std::min({retention.lake_end, end().value_or(Offset(0)), cleared_});
  if (options.lake_release_log_after)
    retention.released =
        std::max(retention.released, progress_.released(retention.now, *options.lake_release_log_after));
}

bool LakeState::seal_for(async::Duration duration) {
  const std::optional<LakeLag> lag = last_lag(model::Timestamp(0));
  const bool is_tiered =
      replica_.is_leader() && running_writes_ == 0 && lag && lag->lake_end >= replica_.log().next_offset();
  sealed_until_ = replica_.loop().now() + (is_tiered ? duration : async::Duration(0));
  return is_tiered && duration.count() > 0;
}

bool LakeState::seal_for_drop(async::Duration duration) {
  dropping_until_ = replica_.loop().now() + duration;
  return running_writes_ == 0 && duration.count() > 0;
}

Status LakeState::check_writable() const {
  // Unlike the next code, this one tells a client that the batch was not written.
  if (replica_.table().refill.seal != 0)
    return make_error(ErrorCode::kLeaderNotAvailable, "the rebuild of table {} is ending; retry",
                      replica_.path().path);
  if (dropping_until_ != async::Instant() && replica_.loop().now() < dropping_until_)
    return make_error(ErrorCode::kNotLeaderOrFollower, "table {} is being dropped", replica_.path().path);
  if (holds_writes_ || end() > replica_.log().next_offset()) {
    return make_error(ErrorCode::kInvalidTable,
                      "{} refuses writes because its lake is ahead of its log, as after a restore; {}",
                      replica_.path(), model::lake_repair_advice(replica_.path().path));
  }
  if (sealed_until_ == async::Instant() || replica_.loop().now() >= sealed_until_) return {};
  return make_error(ErrorCode::kNotLeaderOrFollower, "partition {} has expired and is being dropped",
                    replica_.path());
}

}  // namespace strom::replica
