// What a Replica of a lake table does besides retention: report its lag, and seal before its partition
// expires.
#include <algorithm>

#include "format/log_batch.h"
#include "model/lake_lineage.h"
#include "remote/compaction/plan.h"
#include "replica/replica.h"

namespace strom::replica {

using async::Task;
using model::Offset;

void Replica::set_lake_end(Offset end, model::Timestamp since) {
  lake_.advance(end, since, table_->options.lake_release_log_after);
}

std::optional<LakeLag> Replica::last_lake_lag(model::Timestamp now) const {
  if (!table_->options.lake_enabled || !lake_.end()) return std::nullopt;
  LakeLag lag{std::min(std::max(*lake_.end(), lake_floor_), high_watermark_), high_watermark_};
  if (lag.rows() > 0 && oldest_untiered_ && oldest_untiered_->first == lag.lake_end)
    lag.age = Millis(std::max<int64_t>(now - oldest_untiered_->second, 0));
  return lag;
}

Task<Result<std::optional<LakeLag>>> Replica::lake_lag(model::Timestamp now) {
  auto self = shared_from_this();
  std::optional<LakeLag> lag = last_lake_lag(now);
  if (!lag || lag->rows() == 0 || (oldest_untiered_ && oldest_untiered_->first == lag->lake_end))
    co_return lag;
  Offset first = lag->lake_end;
  if (first < log_->start_offset()) first = std::max(first, STROM_CO_TRY(co_await tiers_.start()));
  // Rows of a log table that expired before it was first tiered are no lag. A KV store still has its rows.
  if (*lake_.end() == Offset(0) && !table_->has_primary_key()) lake_floor_ = first;
  const Offset lake_end = std::max(lag->lake_end, lake_floor_);
  if (first < high_watermark_ && !closed_) {
    const log::ReadResult read =
        STROM_CO_TRY(co_await tiers_.read({.from = first, .upper_bound = high_watermark_, .max_bytes = 1}));
    const auto header = format::LogBatchHeader::parse(read.records.view());
    if (header.ok()) oldest_untiered_ = {lake_end, header->commit_timestamp};
  }
  co_return last_lake_lag(now);
}

std::optional<Offset> Replica::request_lake_clearance(model::Timestamp now) {
  if (closed_ || !table_->options.lake_enabled || !lake_.end() || *lake_.end() > log_->next_offset()) {
    lake_cleared_ = Offset(0);
    return std::nullopt;
  }
  remote::Retention rule = retention(now);
  rule.lake_end = *lake_.end();
  Offset due(0);
  for (const log::SegmentInfo& segment : log_->segments()) {
    if (segment.active || segment.end_offset > rule.keep_from) break;
    if (rule.may_drop(segment.end_offset, segment.max_timestamp)) due = segment.end_offset;
  }
  if (const auto& remote = tiers_.last_remote(); remote != nullptr && is_leader()) {
    if (const size_t expired = rule.expired_count(remote->manifest); expired > 0)
      due = std::max(due, remote->manifest.segments[expired - 1].logical_end);
    // Compaction removes rows too, and the lake is to have every one of them.
    if (const auto plan =
            remote::plan_compaction(remote->manifest, log_->start_offset(), table_->options.topic, rule))
      due = std::max(due, std::min(plan->dirty_end, rule.lake_end));
  }
  lake_cleared_ = std::min(lake_cleared_, due);
  return due > lake_cleared_ ? std::optional(due) : std::nullopt;
}

bool Replica::seal_for(async::Duration duration) {
  const std::optional<LakeLag> lag = last_lake_lag(model::Timestamp(0));
  const bool is_tiered = is_leader() && running_writes_ == 0 && lag && lag->lake_end >= log_->next_offset();
  sealed_until_ = loop_.now() + (is_tiered ? duration : async::Duration(0));
  return is_tiered && duration.count() > 0;
}

Status Replica::check_not_sealed() const {
  if (lake_holds_writes_ || lake_.end() > log_->next_offset()) {
    return make_error(ErrorCode::kInvalidTable,
                      "{} refuses writes because its lake is ahead of its log, as after a restore; {}", path_,
                      model::lake_repair_advice(path_.path));
  }
  if (sealed_until_ == async::Instant() || loop_.now() >= sealed_until_) return {};
  return make_error(ErrorCode::kNotLeaderOrFollower, "partition {} has expired and is being dropped", path_);
}

}  // namespace strom::replica
