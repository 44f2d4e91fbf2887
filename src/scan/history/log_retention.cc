#include "scan/history/log_retention.h"

#include <arrow/record_batch.h>

#include "tier/bucket_plan.h"

namespace strom::scan {

using model::Offset;
using tier::SourceBucket;

std::vector<TimeCheck> LogRetention::checks(LakeHistory* history) {
  std::vector<TimeCheck> all;
  if (history != nullptr)
    all.emplace_back([this, history](int64_t time_ms) { return check_lake(*history, time_ms); });
  for (const auto& [name, buckets] : timeline_.partitions()) {
    for (const SourceBucket& bucket : buckets) {
      if (timeline_.lake_end(bucket)) continue;
      all.emplace_back([this, &bucket](int64_t time_ms) -> Result<std::string> {
        std::string reason = STROM_TRY(check_expiry(bucket, time_ms));
        if (reason.empty()) return check_compaction(bucket, time_ms);
        return reason;
      });
    }
  }
  return all;
}

// Nothing records when a segment was deleted. It is enough that its rows were past their TTL at that time.
Result<std::string> LogRetention::check_expiry(const SourceBucket& bucket, int64_t time_ms) {
  if (bucket.start.value == 0 || STROM_TRY(timeline_.retains_all_after(bucket, before_ms_)))
    return std::string();
  const model::TableOptions& options = table_.options;
  // Other settings and DeleteRecords took effect before the table was last altered, and so did retention
  // without a lake.
  if (time_ms >= table_.modified.value) {
    const bool by_age = options.topic.deletes && options.log_ttl.count() > 0;
    const bool by_size = options.topic.deletes && options.topic.retention_bytes >= 0;
    if (options.lake_enabled && parts_.source().use_lake) return std::string();
    if (!by_size && !options.lake_release_log_after &&
        (!by_age || STROM_TRY(timeline_.retains_all_after(bucket, time_ms - options.log_ttl.count()))))
      return std::string();
  }
  return fmt::format("retention has deleted the first {} records of {}", bucket.start,
                     tier::describe(bucket));
}

bool LogRetention::needs_every_offset(const SourceBucket& bucket, Offset cut, int64_t time_ms) const {
  if (!table_.is_topic() || cut >= bucket.end) return false;
  if (time_ms < table_.modified.value) return true;  // It may have been compacted under other settings.
  // A record that is younger than the minimum lag has not replaced an older one yet.
  return table_.options.topic.compacts &&
         time_ms < timeline_.now_ms() - table_.options.topic.min_compaction_lag.count();
}

Result<std::string> LogRetention::check_compaction(const SourceBucket& bucket, int64_t time_ms) {
  if (!table_.options.topic.compacts) return std::string();
  const Offset cut = STROM_TRY(timeline_.cut(bucket, time_ms));
  if (!needs_every_offset(bucket, cut, time_ms) || STROM_TRY(first_missing_offset(bucket)) >= cut)
    return std::string();
  return fmt::format("compaction has removed records of {}", tier::describe(bucket));
}

Result<Offset> LogRetention::first_missing_offset(const SourceBucket& bucket) {
  if (const auto known = first_missing_.find(bucket.id); known != first_missing_.end()) return known->second;
  Offset next = STROM_TRY(timeline_.cut(bucket, before_ms_));
  // Transactions leave gaps too, so any compacted offset counts as missing.
  if (const client::BucketTransactions* transactions = timeline_.transactions(bucket))
    return next < transactions->compacted_end ? next : bucket.end;
  columnar::BatchStream records = STROM_TRY(parts_.reader().read_log(bucket, next, bucket.end));
  while (const columnar::Batch batch = STROM_TRY(records())) {
    STROM_TRY(parts_.check_running());
    const int64_t* offsets = int64_values(batch, columnar::kOffsetColumn);
    for (int64_t row = 0; row < batch->num_rows(); ++row, ++next.value) {
      if (offsets[row] != next.value) return first_missing_[bucket.id] = next;
    }
  }
  return first_missing_[bucket.id] = next;
}

// Rows can expire without reaching the lake only while it is disabled, and so before the last ALTER.
Result<std::string> LogRetention::check_lake(LakeHistory& history, int64_t time_ms) const {
  if (std::string reason = removal_since(timeline_.registration()->node, time_ms); !reason.empty())
    return reason;
  // As with the TTL, it is enough that the rows were past their retention at that time.
  const lake::ExpiredRows expired = history.expired_rows();
  if (time_ms < expired.due_ms) return std::string("partitions of the lake have expired since then");
  if (time_ms >= table_.modified.value || before_ms_ >= table_.modified.value) return std::string();
  // Counting rows cannot tell expired ones from a gap.
  if (expired.rows > 0) return std::string("it has expired partitions, and was altered since then");
  if (timeline_.registration()->node.removal)
    return std::string("it has deleted rows, and was altered since then");
  const PartitionSplits& splits = *STROM_TRY(history.splits(std::nullopt, false));
  for (const auto& [name, buckets] : timeline_.partitions()) {
    if (name == model::kHistoricalPartition) continue;
    int64_t missing = -rows_of(splits_of(splits, name, -1));
    for (const SourceBucket& bucket : buckets) {
      if (timeline_.transactions(bucket) != nullptr)
        return std::string("it has had Kafka transactions, and was altered since then");
      const int64_t tiered = timeline_.lake_end(bucket).value_or(Offset(0)).value;
      missing += tiered - rows_of(splits_of(splits, name, bucket.id.bucket.value));
    }
    if (missing > 0) return fmt::format("{} records are missing from the lake", missing);
  }
  return std::string();
}

}  // namespace strom::scan
