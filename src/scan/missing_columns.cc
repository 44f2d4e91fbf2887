#include "scan/missing_columns.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "scan/history/wide_scan.h"
#include "scan/log_positions.h"
#include "scan/shared_load.h"
#include "tier/sighting.h"

namespace strom::scan {

namespace {

bool is_position_column(const model::TableInfo& table, const std::string& name) {
  return (name == columnar::kBucketColumn || name == columnar::kOffsetColumn ||
          name == columnar::kTimestampColumn) &&
         table.schema.find(name) == nullptr;
}

bool is_unknown_to_lake(const model::TableInfo& table, const std::string& name) {
  return is_position_column(table, name) && (name != columnar::kBucketColumn || !table.has_bucket_key());
}

}  // namespace

bool lacks_system_columns(const ScanPlan& plan) {
  return plan.snapshot && plan.lake != nullptr && !plan.lake->has_system_columns();
}

bool returns_missing_column(const ScanRequest& request, const ScanPlan& plan) {
  const auto is_missing = [&](const std::string& name) { return is_unknown_to_lake(request.table, name); };
  return lacks_system_columns(plan) && std::ranges::any_of(request.columns, is_missing);
}

// Under a row TTL, a removal from the lake does not appear in the changelog.
bool replays_whole_changelog(const ScanRequest& request, const ScanPlan& plan,
                             const model::LakeRecord& record) {
  return returns_missing_column(request, plan) && !(request.table.options.kv_ttl && record.node.removal);
}

bool has_missing_values(const ScanRequest& request, const columnar::Batch& batch) {
  for (int column = 0; column < batch->num_columns(); ++column) {
    if (is_position_column(request.table, batch->column_name(column)) &&
        batch->column(column)->null_count() > 0)
      return true;
  }
  return false;
}

Status report_missing_values(const ScanParts& parts, const ScanPlan& plan) {
  const ScanRequest& request = parts.request();
  const bool lake_alone = request.lake_only || request.lake_snapshot;
  const bool keyed = request.table.has_primary_key();
  std::string_view effect =
      "a condition on them leaves those rows out; compare __timestamp or __offset with a value that the log "
      "still has";
  if (lake_alone) {
    effect = "a condition on them leaves those rows out; query the table instead of its lake";
  } else if (keyed && plan.omits_older_rows) {
    effect =
        "time travel leaves out any rows of a dropped partition whose name was used again; go back less far";
  } else if (keyed) {
    effect = "a condition on them leaves those rows out; query its changelog for the positions of changes";
  }
  const std::string text = fmt::format(
      "some rows of {} have no __timestamp, __offset or __bucket, because its lake table lacks these "
      "columns, so {}",
      request.table.path, effect);
  // The lake alone and primary-key tables are documented to return nulls.
  const bool may_mislead = plan.omits_older_rows || !request.tested_columns.empty() || !(keyed || lake_alone);
  if (parts.source().refuse_untimed_rows && may_mislead) {
    return make_error(ErrorCode::kInvalidTimestamp,
                      "{}, or accept that with the header incomplete_results: warn", text);
  }
  if (parts.source().warn) parts.source().warn(text);
  return {};
}

Result<int64_t> TieredRowSource::surplus(const std::string& partition, const Buckets& buckets) {
  if (!lake_rows_) {
    // The scan's own splits lack the files that its filter rules out.
    std::map<std::string, int64_t> counted;
    for (const columnar::Split& split : STROM_TRY(tier::plan_registered(*plan_.lake, record_, {}))) {
      const std::string name = STROM_TRY(tier::partition_name(parts_.request().table, split.partition));
      counted[name] += split.rows;
    }
    lake_rows_ = std::move(counted);
  }
  int64_t rows = (*lake_rows_)[partition];
  for (const auto& [bucket, tiered] : record_.offsets) {
    if (!buckets.empty() && bucket.partition == buckets.front().id.partition) rows -= tiered.value;
  }
  return rows;
}

Result<bool> TieredRowSource::are_in_log(const std::string& partition, const Buckets& buckets) {
  const auto has_expired = [](const tier::SourceBucket& bucket) { return bucket.start.value > 0; };
  if (record_.node.removal || std::ranges::any_of(buckets, has_expired)) return false;
  return STROM_TRY(surplus(partition, buckets)) == 0;
}

Result<bool> TieredRowSource::include_others(const std::string& partition, const Buckets& buckets) {
  return STROM_TRY(surplus(partition, buckets)) > 0;
}

bool TieredRowSource::need_no_lake() const {
  const ScanRequest& request = parts_.request();
  // The log may have rows that were removed from the lake.
  if (record_.node.removal && request.timestamps.first_ms <= record_.node.removal->time.value) return false;
  return std::ranges::any_of(request.compared_columns, [&](const std::string& name) {
    return is_unknown_to_lake(request.table, name);
  });
}

Result<std::map<int32_t, std::vector<Part>>> TieredRowSource::with_log_positions(
    const BucketSplits& splits, const Buckets& buckets) const {
  std::vector<std::string> columns{columnar::kBucketColumn, columnar::kOffsetColumn,
                                   columnar::kTimestampColumn};
  for (const model::Column& column : parts_.request().table.schema.columns()) columns.push_back(column.name);
  const std::shared_ptr<const WideScan> wide = STROM_TRY(WideScan::make(parts_, columns));
  Buckets tiered = buckets;
  for (tier::SourceBucket& bucket : tiered) {
    const auto found = record_.offsets.find(bucket.id);
    bucket.end = found != record_.offsets.end() ? found->second : bucket.start;
  }
  const auto shared = std::make_shared<SharedLoad<LogPositions>>(
      [wide, tiered = std::move(tiered)] { return LogPositions::load(*wide, tiered); });
  std::map<int32_t, std::vector<Part>> by_bucket;
  for (const auto& [bucket, in_bucket] : splits) {
    for (const columnar::Split& split : in_bucket) {
      for (Part& stored : wide->inner().divided_split(split)) {
        shared->add_user();
        by_bucket[bucket].emplace_back([wide, shared,
                                        stored = std::move(stored)]() -> Result<columnar::BatchStream> {
          const auto positions = STROM_TRY(shared->take());
          const auto complete = [wide, positions](const columnar::Batch& rows) -> Result<columnar::Batch> {
            return wide->narrow(STROM_TRY(positions->assign(wide->outer().request().table, rows)));
          };
          return transform_part(stored, complete)();
        });
      }
    }
  }
  return by_bucket;
}

}  // namespace strom::scan
