#include "scan/history/log_range.h"

#include <algorithm>
#include <set>

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "scan/history/lake_history.h"
#include "scan/history/log_retention.h"
#include "scan/history/timeline.h"
#include "scan/history/wide_scan.h"
#include "scan/lake_access.h"
#include "scan/lake_snapshot.h"
#include "scan/missing_columns.h"
#include "tier/bucket_plan.h"

namespace strom::scan {

using columnar::Batch;
using columnar::BatchStream;
using columnar::Split;
using model::Offset;
using tier::SourceBucket;

namespace {

TimeRange wanted_times(const ScanRequest& request) {
  TimeRange times = request.timestamps;
  if (request.from.kind == client::Position::Kind::kTime)
    times.first_ms = std::max(times.first_ms, request.from.value);
  times.last_ms = std::min(times.last_ms, request.as_of_ms.value_or(INT64_MAX));
  return times;
}

// Fails at the end unless the part had `rows` rows, as when compaction removed some after the planning.
Part expect_rows(Part part, int64_t rows, Error shortfall) {
  return [part = std::move(part), rows, shortfall = std::move(shortfall)]() -> Result<BatchStream> {
    BatchStream stream = STROM_TRY(part());
    return BatchStream([stream = std::move(stream), left = rows, shortfall]() mutable -> Result<Batch> {
      Batch batch = STROM_TRY(stream());
      if (batch == nullptr && left > 0) return shortfall;
      if (batch != nullptr) left -= batch->num_rows();
      return batch;
    });
  };
}

// The same for a bucket with transactions, whose offsets have gaps anyway. The part starts at `from`.
Part expect_uncompacted(Part part, const ScanParts& parts, model::BucketId bucket, Offset from,
                        Error shortfall) {
  return [part = std::move(part), &parts, bucket, from,
          shortfall = std::move(shortfall)]() -> Result<BatchStream> {
    BatchStream stream = STROM_TRY(part());
    return BatchStream(
        [stream = std::move(stream), &parts, bucket, from, shortfall]() mutable -> Result<Batch> {
          Batch batch = STROM_TRY(stream());
          if (batch != nullptr) return batch;
          client::TopicTransactions now = STROM_TRY(ask_transactions(parts));
          if (now[bucket].compacted_end > from) return shortfall;
          return batch;
        });
  };
}

class LogRangePlanner {
 public:
  explicit LogRangePlanner(const ScanParts& parts)
      : parts_(parts),
        request_(parts.request()),
        times_(wanted_times(request_)),
        before_ms_(times_.first_ms > 0 ? times_.first_ms - 1 : -1),
        selection_(request_),
        timeline_(parts, selection_),
        retention_(parts, timeline_, before_ms_) {}

  Result<std::shared_ptr<ScanPlan>> plan() {
    STROM_TRY(timeline_.load({before_ms_, times_.last_ms}));
    // Only the other planner filters a lake that is past the cut. The range merely prunes.
    for (const auto& [name, buckets] : timeline_.partitions()) {
      const auto is_past = [&](const SourceBucket& bucket) {
        return timeline_.lake_end(bucket) > bucket.end;
      };
      if (request_.cut != nullptr && std::ranges::any_of(buckets, is_past)) return plan_scan(parts_);
    }
    PartitionSplits splits = STROM_TRY(open_lake());
    if (request_.as_of_ms) STROM_TRY(require_time(*request_.as_of_ms));
    if (times_.first_ms > times_.last_ms) return plan_;
    if (filters_lake_rows()) wide_ = STROM_TRY(WideScan::make(parts_, {columnar::kTimestampColumn}));
    std::map<std::string, std::map<int32_t, std::vector<Part>>> planned;
    if (lacks_system_columns(*plan_) && (wide_ != nullptr || returns_missing_column(request_, *plan_)))
      STROM_TRY(supply_missing_columns(splits, planned));
    for (auto& [name, buckets] : splits) {
      for (auto& [bucket, in_bucket] : buckets) {
        for (const Split& split : in_bucket)
          std::ranges::move(lake_parts(split), std::back_inserter(planned[name][bucket]));
      }
    }
    for (const auto& [name, buckets] : timeline_.partitions()) {
      for (const SourceBucket& bucket : buckets)
        STROM_TRY(add_log(planned[name][bucket.id.bucket.value], bucket));
    }
    for (auto& [name, buckets] : planned) add_partition_parts(*plan_, std::move(buckets), request_.ordered);
    return plan_;
  }

 private:
  // Whether the lake may have rows outside the range that the caller does not filter out.
  bool filters_lake_rows() const {
    const model::LakeRecord* record = timeline_.registration();
    if (record == nullptr || !request_.as_of_ms) return false;
    return request_.from.kind == client::Position::Kind::kTime || !lake_precedes_time_;
  }

  Result<bool> lake_precedes(int64_t time_ms) {
    const std::optional<model::Timestamp> tiered = timeline_.registration()->node.commit_time;
    // A producer's clock can put a topic's commit times ahead of the coordinator's.
    if (!tiered || time_ms < tiered->value || request_.table.is_topic()) return false;
    for (const auto& [name, buckets] : timeline_.partitions()) {
      for (const SourceBucket& bucket : buckets) {
        if (timeline_.lake_end(bucket) > STROM_TRY(timeline_.cut(bucket, time_ms))) return false;
      }
    }
    return true;
  }

  Result<PartitionSplits> open_lake() {
    const model::LakeRecord* record = timeline_.registration();
    if (record == nullptr) return PartitionSplits();
    STROM_TRY(check_lake_access(parts_.source(), request_.table.path));
    STROM_TRY(timeline_.check_logs_reach_lake());
    if (request_.as_of_ms) lake_precedes_time_ = STROM_TRY(lake_precedes(*request_.as_of_ms));
    const TimeRange times = filters_lake_rows() ? times_ : request_.timestamps;
    std::vector<columnar::ColumnRange> ranges;
    if (times != TimeRange()) ranges.push_back(timestamp_range(times));
    auto splits = STROM_TRY(open_lake_snapshot(parts_, *record, *plan_, ranges));
    if (!splits) {
      timeline_.forget_lake();
      return PartitionSplits();
    }
    plan_->snapshot = record->node.latest()->id;
    return selection_.group(*std::move(splits));
  }

  Status require_time(int64_t time_ms) {
    if (request_.changelog) return timeline_.require(time_ms, {});
    std::optional<LakeHistory> history;
    if (const model::LakeRecord* record = timeline_.registration())
      history.emplace(parts_, selection_, *plan_->lake, *record);
    return timeline_.require(time_ms, retention_.checks(history ? &*history : nullptr),
                             ". To read the rows that remain, filter on __timestamp in SQL, or add "
                             "--changelog to `strom scan`");
  }

  // Whether rows within the range may be in the lake, but not in these logs.
  Result<bool> may_have_older_rows(TieredRowSource& tiered, const std::string& name,
                                   const std::vector<SourceBucket>& buckets) {
    const std::optional<model::Timestamp> committed = timeline_.registration()->node.commit_time;
    if (committed && before_ms_ >= committed->value) return false;
    for (const SourceBucket& bucket : buckets) {
      if (bucket.start.value <= request_.first_offset) continue;
      if (!STROM_TRY(timeline_.retains_all_after(bucket, before_ms_))) return true;
    }
    return tiered.include_others(name, buckets);
  }

  // Takes the splits of each partition for which the log can supply the system columns.
  Status supply_missing_columns(PartitionSplits& splits,
                                std::map<std::string, std::map<int32_t, std::vector<Part>>>& planned) {
    TieredRowSource tiered(parts_, *plan_, *timeline_.registration());
    const std::vector<SourceBucket> none;
    for (auto& [name, in_lake] : splits) {
      const auto found = timeline_.partitions().find(name);
      const std::vector<SourceBucket>& buckets = found != timeline_.partitions().end() ? found->second : none;
      if (STROM_TRY(tiered.are_in_log(name, buckets))) {
        read_from_log_.insert(name);
      } else if (tiered.need_no_lake()) {
        read_from_log_.insert(name);
        if (STROM_TRY(may_have_older_rows(tiered, name, buckets))) plan_->omits_older_rows = true;
      } else if (wide_ == nullptr && request_.buckets.empty()) {
        planned[name] = STROM_TRY(tiered.with_log_positions(in_lake, buckets));
      } else {
        continue;
      }
      in_lake.clear();
    }
    return {};
  }

  std::vector<Part> lake_parts(const Split& split) const {
    const LakeRowFilter filter{.buckets = request_.buckets};
    if (wide_ == nullptr) return parts_.divided_split(split, filter);
    const model::Timestamp tiered = timeline_.registration()->node.commit_time.value_or(model::kNoTimestamp);
    const auto within = [wide = wide_, times = times_, tiered](const Batch& rows) -> Result<Batch> {
      if (rows->GetColumnByName(columnar::kTimestampColumn)->null_count() > 0) {
        return make_error(ErrorCode::kInvalidTimestamp,
                          "the lake of {} has rows without __timestamp; the earliest possible time is {}",
                          wide->outer().request().table.path,
                          tiered.value < 0 ? "the present" : instant_text(tiered.value));
      }
      const int64_t* committed = int64_values(rows, columnar::kTimestampColumn);
      std::vector<int32_t> kept;
      for (int32_t row = 0; row < rows->num_rows(); ++row) {
        if (committed[row] >= times.first_ms && committed[row] <= times.last_ms) kept.push_back(row);
      }
      return wide->narrow(std::ssize(kept) == rows->num_rows() ? rows
                                                               : STROM_TRY(columnar::take(rows, kept)));
    };
    std::vector<Part> parts = wide_->inner().divided_split(split, filter);
    for (Part& part : parts) part = transform_part(std::move(part), within);
    return parts;
  }

  Status add_log(std::vector<Part>& to, SourceBucket bucket) {
    const std::optional<Offset> tiered =
        read_from_log_.contains(bucket.partition.value_or("")) ? std::nullopt : timeline_.lake_end(bucket);
    const Offset first = STROM_TRY(timeline_.cut(bucket, before_ms_));
    if (tiered && *tiered < bucket.start && first == bucket.start) {
      return make_error(ErrorCode::kLogOffsetOutOfRange,
                        "offsets {} to {} of {} of {} are neither in the lake nor in the log; use --no-lake "
                        "to read only what the servers hold",
                        *tiered, bucket.start.value - 1, tier::describe(bucket), request_.table.path);
    }
    const Offset from = std::max(first, tiered.value_or(first));
    const Offset last = STROM_TRY(timeline_.cut(bucket, times_.last_ms));
    const bool must_be_dense = request_.as_of_ms && !request_.changelog &&
                               retention_.needs_every_offset(bucket, last, *request_.as_of_ms);
    if (from >= last) return {};
    bucket.end = last;
    to.push_back(parts_.log(bucket, from));
    if (!must_be_dense) return {};
    const Error shortfall = make_error(ErrorCode::kInvalidTimestamp,
                                       "compaction has removed records that {} of {} had at that time",
                                       tier::describe(bucket), request_.table.path);
    if (timeline_.transactions(bucket) != nullptr) {
      to.back() = expect_uncompacted(std::move(to.back()), parts_, bucket.id.bucket, from, shortfall);
    } else {
      to.back() = expect_rows(std::move(to.back()), last - from, shortfall);
    }
    return {};
  }

  const ScanParts& parts_;
  const ScanRequest& request_;
  const TimeRange times_;
  const int64_t before_ms_;  // the last time before the range
  Selection selection_;
  Timeline timeline_;
  LogRetention retention_;
  std::shared_ptr<ScanPlan> plan_ = std::make_shared<ScanPlan>();
  std::shared_ptr<const WideScan> wide_;
  std::set<std::string> read_from_log_;  // the partitions whose tiered rows are read from the log too
  bool lake_precedes_time_ = false;
};

}  // namespace

Result<std::shared_ptr<ScanPlan>> plan_log_range(const ScanParts& parts) {
  return LogRangePlanner(parts).plan();
}

}  // namespace strom::scan
