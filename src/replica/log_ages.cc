#include "replica/log_ages.h"

#include "replica/replica.h"

namespace strom::replica {

using async::Task;
using model::Offset;

bool expires_logs_on_time(const Options& options) {
  return options.get(option::kLogRetentionRollActiveSegment) ||
         !options.is_set(option::kLogRetentionRollActiveSegment);
}

Task<Status> roll_aged_segment(std::shared_ptr<Replica> replica, model::Timestamp now) {
  constexpr int64_t kSegmentsPerTtl = 8;
  const model::TableInfo& table = replica->table();
  if (replica->is_closed() || !table.enforces_ttl || !table.has_log_ttl()) co_return Status();
  const Millis age =
      table.is_topic() ? table.options.topic.segment_age : table.options.log_ttl / kSegmentsPerTtl;
  log::Log& log = replica->log();
  const Offset base = log.segments().back().base_offset;
  if (base >= replica->high_watermark() || age.count() >= now.value) co_return Status();
  const model::Timestamp cutoff = now - age.count();
  // Commit times never fall, so a recent record in the previous segment saves the search.
  if (base > log.start_offset() && log.segment_of(base - 1).max_timestamp >= cutoff) co_return Status();
  const std::optional<Offset> first_recent = STROM_CO_TRY(co_await log.offset_for_timestamp(cutoff));
  if ((first_recent && *first_recent <= base) || replica->is_closed() ||
      log.segments().back().base_offset != base)
    co_return Status();
  co_return co_await log.roll();
}

bool snapshot_holds_expired_log(const Replica& replica, model::Timestamp now) {
  const remote::Retention rule = replica.retention(now);
  if (!replica.table().enforces_ttl || rule.keep_from >= replica.high_watermark()) return false;
  const log::SegmentInfo first =
      replica.log().segment_of(std::max(rule.keep_from, replica.log().start_offset()));
  return first.end_offset <= rule.released || rule.is_expired(first.max_timestamp);
}

bool TopicSegmentAge::has_reached(Millis age, const log::SegmentInfo& active, model::Timestamp now) {
  if (active.max_timestamp == model::kNoTimestamp) return false;
  if (!first_seen_ || first_seen_->base_offset != active.base_offset) first_seen_ = active;
  return now - first_seen_->max_timestamp >= age.count();
}

Task<bool> is_mirrored_and_expired(log::Log& log, log::SegmentInfo active, remote::Retention rule) {
  if (active.bytes == 0 || rule.ttl <= Millis(0) ||
      active.end_offset > std::min({rule.mirrored.end, rule.source_start, rule.keep_from}))
    co_return false;
  const auto spans = co_await log.record_times(active.base_offset, {});
  if (!spans.ok()) co_return false;
  active.max_record_time = log::max_record_time(*spans);
  co_return rule.is_expired(rule.aged_from(active));
}

}  // namespace strom::replica
