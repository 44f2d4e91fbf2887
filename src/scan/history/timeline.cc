#include "scan/history/timeline.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "scan/table_listing.h"
#include "text/time_text.h"
#include "tier/bucket_plan.h"

namespace strom::scan {

using model::Offset;
using tier::SourceBucket;

namespace {

// How far the clocks of this machine and a server may differ before a time counts as the future.
constexpr int64_t kFutureToleranceMs = 5'000;
constexpr int64_t kClockProbeMs = 1'000;

// Returns the age at which retention may delete a record, or nullopt if age is not its only rule.
std::optional<int64_t> shortest_retention_ms(const model::TableInfo& table) {
  const model::TableOptions& options = table.options;
  if (table.is_topic()) return std::nullopt;
  const Millis ttl = options.log_ttl.count() > 0 ? options.log_ttl : Millis::max();
  return std::min(ttl, options.lake_release_log_after.value_or(Millis::max())).count();
}

ServerBuckets by_partition(TableListing listing) {
  ServerBuckets buckets;
  for (auto& [name, partition] : listing.partitions) buckets[name] = std::move(partition.buckets);
  return buckets;
}

}  // namespace

Result<ServerBuckets> Timeline::list() { return by_partition(STROM_TRY(list_buckets(parts_, selection_))); }

void Timeline::adopt(std::optional<model::LakeRecord> registration) {
  now_ms_ = parts_.source().runtime.clock().wall_ms();
  registration_ = std::move(registration);
}

Status Timeline::load(const std::vector<int64_t>& times) {
  now_ms_ = parts_.source().runtime.clock().wall_ms();
  // Before the listing, so that a transaction which ends meanwhile cannot have held back a log's end
  // unnoticed.
  if (parts_.request().as_of_ms && parts_.request().table.is_topic())
    transactions_ = STROM_TRY(ask_transactions(parts_));
  for (const auto& [name, buckets] : STROM_TRY(list())) {
    for (const SourceBucket& bucket : buckets) {
      for (const int64_t time : times) STROM_TRY(cut(bucket, time));
    }
  }
  TableListing listing = STROM_TRY(list_table(parts_, selection_));
  registration_ = std::move(listing.snapshot);
  partitions_ = by_partition(std::move(listing));
  return {};
}

std::optional<Offset> Timeline::lake_end(const SourceBucket& bucket) const {
  return tiered_end(registration_, bucket);
}

Status Timeline::check_logs_reach_lake() {
  // The first listing is older than the registration, so only the second one proves anything.
  for (bool relisted = false;; relisted = true) {
    const SourceBucket* lagging = nullptr;
    for (const auto& [name, buckets] : partitions_) {
      for (const SourceBucket& bucket : buckets) lagging = lake_end(bucket) > bucket.end ? &bucket : lagging;
    }
    if (lagging == nullptr) return {};
    const model::TablePath& path = parts_.request().table.path;
    if (relisted) {
      return make_error(ErrorCode::kLogOffsetOutOfRange, "the lake has {} of {} past its log's end at {}; {}",
                        tier::describe(*lagging), path, lagging->end, model::lake_repair_advice(path));
    }
    for (const auto& [name, buckets] : STROM_TRY(list())) {
      if (!partitions_.contains(name)) continue;
      for (SourceBucket& known : partitions_[name]) {
        const auto now = std::ranges::find(buckets, known.id, &SourceBucket::id);
        if (now != buckets.end()) known.end = now->end;
      }
    }
  }
}

bool Timeline::was_repaired() const {
  return registration_ &&
         std::ranges::any_of(registration_->node.prepared, [](const model::PreparedOffsets& prepared) {
           return prepared.is_repair || prepared.losses > 0;
         });
}

const client::BucketTransactions* Timeline::transactions(const SourceBucket& bucket) const {
  const auto found = transactions_.find(bucket.id.bucket);
  return found != transactions_.end() ? &found->second : nullptr;
}

Result<Timeline::Cuts> Timeline::ask_cuts(const SourceBucket& bucket, int64_t time_ms) {
  const auto key = std::pair(bucket.id.partition, time_ms);
  if (const auto known = cuts_.find(key); known != cuts_.end()) return known->second;
  STROM_TRY(parts_.check_running());
  const model::PhysicalTablePath path{parts_.request().table.path, bucket.partition};
  const auto position = client::Position::time(model::Timestamp(time_ms + 1));
  auto offsets = parts_.source().ask(&client::Admin::offsets, path, position);
  if (offsets.code() == ErrorCode::kInvalidTimestamp) return cuts_[key] = std::nullopt;
  if (!offsets.ok()) return offsets.error();
  if (std::ssize(*offsets) != bucket.bucket_count)
    return make_error(ErrorCode::kPartitionNotExists, "{} was recreated during the scan", path);
  return cuts_[key] = *std::move(offsets);
}

Result<Offset> Timeline::cut(const SourceBucket& bucket, int64_t time_ms) {
  if (time_ms < 0) return bucket.start;
  if (bucket.start >= bucket.end || time_ms == INT64_MAX) return bucket.end;
  const Cuts cuts = STROM_TRY(ask_cuts(bucket, time_ms));
  if (!cuts) return cut_by_reading(bucket, time_ms);
  return std::clamp((*cuts)[static_cast<size_t>(bucket.id.bucket.value)], bucket.start, bucket.end);
}

// One leader that has not reached the time fails the request for all buckets, although others may be past it.
Result<Offset> Timeline::cut_by_reading(const SourceBucket& bucket, int64_t time_ms) {
  Offset from = bucket.start;
  const int64_t latest = std::min(time_ms, now_ms_);
  for (int64_t back = kClockProbeMs; back <= latest; back *= 2) {
    const Cuts cuts = STROM_TRY(ask_cuts(bucket, latest - back));
    if (!cuts) continue;
    from = std::max(from, (*cuts)[static_cast<size_t>(bucket.id.bucket.value)]);
    break;
  }
  if (from >= bucket.end) return bucket.end;
  columnar::BatchStream records = STROM_TRY(parts_.reader().read_log(bucket, from, bucket.end));
  while (const columnar::Batch batch = STROM_TRY(records())) {
    STROM_TRY(parts_.check_running());
    const int64_t* times = int64_values(batch, columnar::kTimestampColumn);
    for (int64_t row = 0; row < batch->num_rows(); ++row) {
      if (times[row] > time_ms) return Offset(int64_values(batch, columnar::kOffsetColumn)[row]);
    }
  }
  return bucket.end;
}

Result<bool> Timeline::retains_all_after(const SourceBucket& bucket, int64_t time_ms) {
  if (bucket.start.value == 0 || STROM_TRY(cut(bucket, time_ms)) > bucket.start) return true;
  if (lake_end(bucket) >= bucket.start) {
    const std::optional<model::Timestamp> tiered = registration_->node.commit_time;
    if (tiered && time_ms >= tiered->value) return true;
  }
  // Only retention empties a log, and its settings are known since the table was last altered.
  const model::TableInfo& table = parts_.request().table;
  const std::optional<int64_t> retention = shortest_retention_ms(table);
  if (bucket.start < bucket.end || !retention || was_repaired() || time_ms < table.modified.value)
    return false;
  const int64_t leader_before = now_ms_ + kClockProbeMs;
  return time_ms >= leader_before - *retention && !STROM_TRY(ask_cuts(bucket, leader_before)).has_value();
}

Status Timeline::check_not_future(int64_t time_ms) {
  if (time_ms <= now_ms_ + kFutureToleranceMs) return {};
  for (const auto& [name, buckets] : partitions_) {
    if (buckets.empty()) continue;
    if (STROM_TRY(ask_cuts(buckets.front(), time_ms - kFutureToleranceMs))) return {};
    break;
  }
  return make_error(ErrorCode::kInvalidTimestamp, "cannot read {} as of {}, which is in the future; it is {}",
                    parts_.request().table.path, instant_text(time_ms), instant_text(now_ms_));
}

// The rows from the start of an open transaction on cannot be read yet, so the result would change later.
Status Timeline::check_before_open_transactions(int64_t time_ms) const {
  std::optional<int64_t> oldest;
  for (const auto& [name, buckets] : partitions_) {
    for (const SourceBucket& bucket : buckets) {
      const client::BucketTransactions* known = transactions(bucket);
      if (known != nullptr && known->open_since)
        oldest = std::min(oldest.value_or(INT64_MAX), known->open_since->value);
    }
  }
  if (!oldest || time_ms < *oldest) return {};
  return make_error(ErrorCode::kInvalidTimestamp,
                    "cannot read {} as of {}: a Kafka transaction that began before then is still open; the "
                    "latest possible time is {}. `strom transaction list` shows it",
                    parts_.request().table.path, instant_text(time_ms), instant_text(*oldest - 1));
}

// Searches with the checks themselves, so that a scan as of the result succeeds.
Result<std::optional<int64_t>> Timeline::earliest_after(int64_t time_ms,
                                                        const std::vector<TimeCheck>& checks) const {
  for (const TimeCheck& check : checks) {
    if (STROM_TRY(check(time_ms)).empty()) continue;
    int64_t passing = now_ms_ - 1;
    if (time_ms >= passing || !STROM_TRY(check(passing)).empty()) return std::optional<int64_t>();
    while (passing - time_ms > 1) {
      const int64_t middle = time_ms + ((passing - time_ms) / 2);
      (STROM_TRY(check(middle)).empty() ? passing : time_ms) = middle;
    }
    time_ms = passing;
  }
  return std::optional(time_ms);
}

Status Timeline::require(int64_t time_ms, std::vector<TimeCheck> checks, std::string_view advice) {
  STROM_TRY(check_not_future(time_ms));
  STROM_TRY(check_before_open_transactions(time_ms));
  const model::TableInfo& table = parts_.request().table;
  const int64_t created = std::max<int64_t>(table.created.value, 0);
  std::string reason = time_ms < created ? "the table did not exist yet" : "";
  if (!reason.empty()) advice = "";
  for (size_t i = 0; i < checks.size() && reason.empty(); ++i) reason = STROM_TRY(checks[i](time_ms));
  if (reason.empty()) return {};
  const std::optional<int64_t> earliest = STROM_TRY(earliest_after(std::max(time_ms, created), checks));
  return make_error(
      ErrorCode::kInvalidTimestamp, "cannot read {} as of {}: {}; the earliest possible time is {}{}",
      table.path, instant_text(time_ms), reason, earliest ? instant_text(*earliest) : "the present", advice);
}

Result<client::TopicTransactions> ask_transactions(const ScanParts& parts) {
  return parts.source().ask([&](client::Admin&, async::Deadline until) {
    return client::topic_transactions(parts.source().connection, parts.request().table.path, until);
  });
}

std::string instant_text(int64_t time_ms) {
  std::string instant = text::timestamp_text(format::Timestamp{time_ms}, "Z");
  std::ranges::replace(instant, ' ', 'T');
  return instant;
}

Result<std::optional<int64_t>> first_commit_time(const ScanParts& parts, const SourceBucket& bucket,
                                                 Offset from) {
  if (from >= bucket.end) return std::optional<int64_t>();
  columnar::BatchStream records = STROM_TRY(parts.reader().read_log(bucket, from, bucket.end));
  while (const columnar::Batch batch = STROM_TRY(records())) {
    STROM_TRY(parts.check_running());
    if (batch->num_rows() > 0) return std::optional(*int64_values(batch, columnar::kTimestampColumn));
  }
  return std::optional<int64_t>();
}

const int64_t* int64_values(const columnar::Batch& batch, const char* column) {
  const std::shared_ptr<arrow::Array> array = batch->GetColumnByName(column);
  STROM_CHECK(array != nullptr, "a batch lacks the column {}", column);
  return array->data()->GetValues<int64_t>(1);
}

}  // namespace strom::scan
