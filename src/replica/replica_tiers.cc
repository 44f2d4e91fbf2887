// What a Replica does with the tiers of its log: retention, and recovery from the remote log after data loss.
#include <algorithm>

#include "base/logging.h"
#include "replica/replica.h"
#include "replica/standby.h"
#include "replica/visible_start.h"

namespace strom::replica {

using async::Task;
using model::Offset;

// INV-7: a KV store is rebuilt from a snapshot and the changelog after it.
remote::Retention Replica::retention(model::Timestamp now) const {
  const Offset keep_from = table_->has_primary_key() ? changelog_needed_from() : high_watermark_;
  const model::TableOptions& options = table_->options;
  remote::Retention retention{.ttl = options.topic.deletes ? options.log_ttl : Millis(0),
                              .local_ttl = options.log_local_ttl.value_or(options.log_ttl),
                              .local_segments = options.tiered_local_segments,
                              .now = now,
                              .keep_from = keep_from,
                              .tiered = tiers_.uploads(),
                              .released = deleted_before_,
                              .base_end = tiers_.base_end(),
                              .held_since = table_->refill.retained_since(now)};
  Offset excess(0);
  const auto* copy = tiers_.last_remote() != nullptr ? &tiers_.last_remote()->manifest : nullptr;
  if (options.topic.deletes && options.topic.retention_bytes >= 0)
    excess = remote::size_bound(log_->segments(), copy, static_cast<uint64_t>(options.topic.retention_bytes));
  // A backup or a full disk closes segments early, which must not delete the only copy of overdue rows.
  if (table_->keeps_overdue_records() && !table_->has_primary_key() && !options.lake_enabled) {
    const Offset tail = remote::tail_start(log_->segments(), copy, log_->segment_bytes());
    retention.lake_end = std::max({tail, deleted_before_, expirable_end_});
  }
  if (table_->is_topic()) mirror_.apply_to(retention, excess);
  retention.released = std::max(retention.released, excess);
  // A pipeline holds back a topic as the lake does, except for records that a user has deleted.
  if (table_->is_topic() && config_.ingest_holds != nullptr)
    retention.lake_end = std::max(config_.ingest_holds->needed_from(bucket()), deleted_before_);
  retention.lake_end = std::min(retention.lake_end, durability_->retain_from());
  // Nothing expires or is compacted from the last stable offset on, but uploaded segments still leave the
  // disk.
  if (const Offset stable = readable_end(); stable < high_watermark_)
    retention.lake_end = std::min(retention.lake_end, stable);
  lake_.apply_to(retention);
  return retention;
}

Task<Result<Offset>> Replica::readable_start() {
  auto self = shared_from_this();
  const Offset stored = STROM_CO_TRY(co_await tiers_.start());
  // The lake has the truncated rows of a log table, but may still need the deleted records of a topic.
  if (table_->options.lake_enabled && table_->is_topic()) co_return stored;
  co_return std::max(stored, std::min(visible_start(*this, deleted_before_), log_->end_offset()));
}

void Replica::apply_topic_options() {
  const model::TopicOptions& topic = table_->options.topic;
  log_->set_segment_bytes(topic.segment_bytes);
  deleted_before_ = topic.start_offset(bucket().bucket);
  using Kind = remote::TieredLog::Kind;
  if (table_->is_topic()) tiers_.set_kind(topic.compacts ? Kind::kCompactedTopic : Kind::kTopic);
}

Task<Status> Replica::expire_segments(model::Timestamp now, bool roll_active) {
  auto self = shared_from_this();
  if (closed_ || !config_.check_metadata().ok()) co_return Status();
  if (standby_ != nullptr) standby_->release(min_retain_);
  if (roll_active) expirable_end_ = high_watermark_;
  const log::SegmentInfo active = log_->segments().back();
  const remote::Retention rule = retention(now);
  roll_active = roll_active || table_->is_topic();  // Kafka empties an idle partition too.
  // Only closed segments are deleted, so released rows must not stay in the active one.
  bool rolls =
      (active.base_offset < rule.released && active.bytes > 0) ||
      (table_->is_topic() && active_age_.has_reached(table_->options.topic.segment_age, active, now)) ||
      (roll_active && rule.is_locally_expired(active.max_timestamp) && active.end_offset <= high_watermark_);
  if (!rolls && rule.mirrored.end > active.base_offset) {
    rolls = co_await is_mirrored_and_expired(*log_, active, rule);
    if (closed_) co_return Status();
  }
  if (rolls) STROM_CO_TRY(co_await log_->roll());
  const size_t deleted = STROM_CO_TRY(co_await tiers_.delete_local_segments(retention(now)));
  if (deleted > 0) {
    log_info("replica", "deleted expired segments bucket={} table={} count={} start={}", bucket(), path_,
             deleted, log_->start_offset());
  }
  co_return Status();
}

// The remote log holds only acknowledged rows. A leader that lacks some of them must not reuse their offsets
// (INV-1). That takes data loss, so other elections do not wait for the metadata store.
Task<Status> Replica::recover_from_remote_log(const model::LeaderAndIsr& role) {
  const bool may_have_lost = watermark_epoch_ < role.loss_epoch || log_->end_offset() == Offset(0);
  if (!may_have_lost || role.leader_epoch == model::LeaderEpoch(0)) co_return Status();
  const std::optional<Offset> end = STROM_CO_TRY(co_await tiers_.remote_end_if_ahead());
  if (!end) co_return Status();
  leads_ = false;
  wake();
  STROM_CO_TRY(co_await stop_leading());
  STROM_CO_TRY(co_await close_state(false));
  STROM_CO_TRY(co_await tiers_.restart_at(*end));
  high_watermark_ = *end;
  co_return Status();
}

// After data loss or a restore, a topic's log may end before the offset up to which its records were deleted.
// New records must not get offsets that retention treats as deleted. A new bucket of a mirror begins there.
Task<Status> Replica::skip_deleted_offsets() {
  const Offset start = deleted_before_;
  if (start <= log_->next_offset()) co_return Status();
  if (mirror_.number() == 0 || log_->next_offset() > Offset(0)) {
    log_warn("replica",
             "log ends before its deleted records, continuing after them bucket={} end={} start={}", bucket(),
             log_->next_offset(), start);
  }
  leads_ = false;
  wake();
  STROM_CO_TRY(co_await stop_leading());
  STROM_CO_TRY(co_await log_->truncate_fully_and_start_at(start));
  high_watermark_ = start;
  co_return Status();
}

}  // namespace strom::replica
