#include "scan/plan_step.h"

#include <algorithm>

#include "scan/history/replay.h"
#include "scan/index_scan.h"

namespace strom::scan {

using columnar::Split;
using model::Offset;
using tier::SourceBucket;

PlanStep log_step(const SourceBucket& bucket, Offset from) {
  return {
      .parts = [bucket, from](const ScanParts& parts) { return std::vector<Part>{parts.log(bucket, from)}; },
      .estimated_rows = bucket.end - from,
      .reads_lake = false};
}

PlanStep split_step(Split split, const LakeRowFilter& filter) {
  PlanStep step{[split, filter](const ScanParts& parts) { return parts.divided_split(split, filter); },
                split.rows};
  if (filter.keeps_all_rows()) step.splits.push_back(std::move(split));
  return step;
}

PlanStep current_step(Split split) {
  return {[split](const ScanParts& parts) { return parts.current_parts(split); }, split.rows, {split}};
}

PlanStep count_step(const SourceBucket& bucket) {
  return {[bucket](const ScanParts& parts) {
            return std::vector<Part>{parts.count(bucket, parts.state(bucket, nullptr))};
          },
          bucket.rows->count};
}

PlanStep state_step(const SourceBucket& bucket, Offset* end) {
  return {[bucket, end](const ScanParts& parts) { return std::vector<Part>{parts.state(bucket, end)}; },
          bucket.end.value};
}

PlanStep merge_step(const SourceBucket& bucket, std::vector<Split> splits, Offset from, Offset* end,
                    bool state_has_rows) {
  int64_t rows = bucket.end - from;
  for (const Split& split : splits) rows += split.rows;
  PlanStep step{[bucket, splits, from, end, state_has_rows](const ScanParts& parts) {
                  return parts.merge_parts(bucket, splits, from, end, state_has_rows);
                },
                rows};
  // The historical partition's changes belong to several partitions, so they are not described as a bucket's.
  if (bucket.is_historical()) return step;
  const bool reads_lake = !splits.empty();
  return {std::move(step.parts), rows, std::move(splits), bucket, from, reads_lake};
}

PlanStep rewind_step(const SourceBucket& bucket, std::vector<Split> splits, Offset tiered) {
  int64_t rows = 0;
  for (const Split& split : splits) rows += split.rows;
  Replay replay{bucket, INT64_MAX, bucket.end, bucket.end, tiered, false, std::move(splits)};
  return {[replay = std::move(replay)](const ScanParts& parts) {
            return std::vector<Part>{[&parts, replay]() -> Result<columnar::BatchStream> {
              return replay_part(STROM_TRY(make_replay_scan(parts)), replay)();
            }};
          },
          rows};
}

PlanStep lookup_step(std::vector<format::RowValue> keys, std::vector<SourceBucket> buckets) {
  const int64_t rows = std::ssize(keys);
  return {[keys = std::move(keys), buckets = std::move(buckets)](const ScanParts& parts) {
            return std::vector<Part>{parts.lookup(keys, buckets)};
          },
          rows};
}

PlanStep index_step(IndexMatch match, std::vector<SourceBucket> buckets) {
  const int64_t rows = std::ssize(match.values);
  return {[match = std::move(match), buckets = std::move(buckets)](const ScanParts& parts) {
            return std::vector<Part>{parts.index_lookup(match, buckets)};
          },
          rows};
}

PlanStep chained_step(std::vector<PlanStep> steps) {
  int64_t rows = 0;
  for (const PlanStep& step : steps) rows += step.estimated_rows;
  return {[steps = std::move(steps)](const ScanParts& parts) {
            return std::vector<Part>{chain(parts_of_steps(steps, parts))};
          },
          rows};
}

std::vector<Part> parts_of_steps(const std::vector<PlanStep>& steps, const ScanParts& parts) {
  std::vector<Part> all;
  for (const PlanStep& step : steps) std::ranges::move(step.parts(parts), std::back_inserter(all));
  return all;
}

}  // namespace strom::scan
