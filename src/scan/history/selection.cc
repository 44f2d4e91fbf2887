#include "scan/history/selection.h"

#include <algorithm>

#include "columnar/offset_order.h"
#include "scan/pruning.h"
#include "tier/table_reader.h"

namespace strom::scan {

bool Selection::wants_partition(const std::string& name) const {
  const model::TableInfo& table = request_.table;
  if (skips_refilled_ && table.refill.scope.covers(table.partition_keys, name)) return false;
  if (!table.is_partitioned()) return true;
  const auto resolved = model::ResolvedPartition::from_name(table.partition_keys, name);
  return resolved.ok() && resolved->matches(request_.partitions) &&
         partition_may_match(table, request_.filter, name);
}

bool Selection::wants_bucket(int32_t bucket, int32_t count) {
  if (!request_.buckets.empty() && !request_.buckets.contains(bucket)) return false;
  const auto [known, added] = candidates_.try_emplace(count);
  std::optional<std::set<int32_t>>& candidates = known->second;
  if (added) {
    model::TableInfo counted = request_.table;
    if (count > 0) counted.bucket_count = count;
    candidates = candidate_buckets(counted, request_.filter);
  }
  return !candidates || candidates->contains(bucket);
}

Result<PartitionSplits> Selection::group(std::vector<columnar::Split> splits) {
  PartitionSplits grouped;
  for (columnar::Split& split : splits) {
    const std::string name = STROM_TRY(tier::partition_name(request_.table, split.partition));
    if (!wants_partition(name)) continue;
    const int32_t bucket = split.bucket;
    if (bucket < 0 || wants_bucket(bucket, split.bucket_count))
      grouped[name][bucket].push_back(std::move(split));
  }
  if (!request_.ordered) return grouped;
  for (auto& [name, buckets] : grouped) {
    for (auto& [bucket, in_bucket] : buckets) in_bucket = columnar::in_offset_order(std::move(in_bucket));
  }
  return grouped;
}

columnar::ColumnRange timestamp_range(TimeRange times) {
  // The bounds must fit the microseconds of a lake format.
  static constexpr int64_t kYear10000Ms = 253'402'300'800'000;
  const auto bound = [](int64_t ms) {
    return format::Value(format::Timestamp{std::clamp<int64_t>(ms, -1, kYear10000Ms)});
  };
  return {columnar::kTimestampColumn, bound(times.first_ms), bound(times.last_ms)};
}

}  // namespace strom::scan
