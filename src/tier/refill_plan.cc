#include "tier/refill_plan.h"

#include <algorithm>
#include <set>

#include "format/partition_check.h"
#include "tier/lake_rows.h"

namespace strom::tier {

using columnar::Split;
using columnar::WriteMode;
using model::Offset;

namespace {

// Other engines can write partitions that no server could have. They differ from every name.
std::string lake_partition_name(const model::TableInfo& table, const std::vector<format::Value>& partition) {
  if (partition.empty()) return "";
  Result<std::string> name = partition_name(table, partition);
  return name.ok() ? *std::move(name) : "?" + format::debug_text(format::RowValue{partition});
}

// Returns the plan for rows of which the lake has none.
BucketPlan plan_whole_bucket(const model::TableInfo& table, const SourceBucket& source,
                             bool has_other_changes) {
  const bool reads_state = table.has_primary_key() && (has_other_changes || source.start > Offset(0));
  return {source, reads_state ? WriteMode::kBackfill : WriteMode::kChanges, source.start};
}

Result<BucketPlan> plan_restored_bucket(const model::TableInfo& table, const lake::RefillOrder& order,
                                        SourceBucket source) {
  const bool swaps = order.refill.scope.swaps_partitions;
  // The log has got its untiered rows again.
  if (!swaps && !table.has_primary_key()) return plan_whole_bucket(table, source, false);
  const auto cut = order.undone.buckets.find(source.id);
  const bool was_cut = cut != order.undone.buckets.end();
  // Later changes cancel out in the KV store, but would delete rows that only the lake has.
  if (!swaps) source.end = was_cut ? cut->second.end : source.start;
  if (!was_cut || !cut->second.tiered) return plan_whole_bucket(table, source, false);
  const Offset from = *cut->second.tiered;
  if (from >= source.start && from <= source.end) return BucketPlan{source, WriteMode::kChanges, from};
  return make_error(ErrorCode::kLogOffsetOutOfRange,
                    "the undo needs {} from offset {}, but its log has {} to {}", describe(source), from,
                    source.start, source.end);
}

}  // namespace

bool is_in_scope(const model::TableInfo& table, const model::RefillScope& scope,
                 const std::vector<format::Value>& partition) {
  return std::ranges::all_of(scope.partitions.entries, [&](const auto& entry) {
    const auto& keys = table.partition_keys;
    const auto position = static_cast<size_t>(std::ranges::find(keys, entry.first) - keys.begin());
    return position < partition.size() &&
           format::partition_value_name(partition[position], table.schema.find(entry.first)->type.root) ==
               entry.second;
  });
}

Result<RefillPlan> plan_refill(const model::TableInfo& table, const lake::RefillOrder& order,
                               const std::vector<SourceBucket>& buckets, std::vector<Split> old) {
  const bool restores = order.refill.lake == model::Refill::LakeStep::kRestore;
  const bool swaps = order.refill.scope.swaps_partitions;
  std::map<std::pair<std::string, int32_t>, std::vector<Split>> bases;
  for (Split& split : old) {
    if (is_in_scope(table, order.refill.scope, split.partition))
      bases[{lake_partition_name(table, split.partition), split.bucket}].push_back(std::move(split));
  }
  RefillPlan plan;
  for (const SourceBucket& source : buckets) {
    if (source.end > Offset(0)) plan.ends[source.id] = source.end;
    BucketPlan bucket = restores ? STROM_TRY(plan_restored_bucket(table, order, source))
                                 : plan_whole_bucket(table, source, !swaps && order.own.buckets.empty());
    if (const auto cut = order.own.buckets.find(source.id);
        cut != order.own.buckets.end() && cut->second.end >= source.start && !swaps)
      bucket = {source, WriteMode::kChanges, cut->second.end};
    if (auto base = bases.extract({source.partition.value_or(""), source.id.bucket.value}))
      bucket.base = std::move(base.mapped());
    if (bucket.from < bucket.source.end || !bucket.base.empty() || bucket.mode == WriteMode::kBackfill)
      plan.buckets.push_back(std::move(bucket));
  }
  for (auto& [place, splits] : bases) std::ranges::move(splits, std::back_inserter(plan.others));
  return plan;
}

Status copy_splits(const BucketCopy& copy, const std::vector<Split>& splits) {
  std::map<int32_t, ChunkWriter> writers;  // of one partition and bucket, unless the splits mix buckets
  for (size_t i = 0; i < splits.size(); ++i) {
    const Split& split = splits[i];
    STROM_TRY(read_lake_rows(copy.table, split, [&](const columnar::Batch& rows) -> Status {
      if (copy.cancelled) return make_error(ErrorCode::kFencedTieringEpoch, "the round was cancelled");
      const RowPlaces places(*rows);
      for (const int32_t bucket : std::set(places.buckets.begin(), places.buckets.end())) {
        const columnar::LakeBucket place{split.partition, std::max(bucket, 0), split.bucket_count};
        ChunkWriter& writer = writers
                                  .try_emplace(bucket, copy.table, copy.transaction, place,
                                               WriteMode::kChanges, copy.chunk_bytes)
                                  .first->second;
        STROM_TRY(writer.add(
            STROM_TRY(rows_where(rows, [&](size_t row) { return places.buckets[row] == bucket; }))));
      }
      return {};
    }));
    if (i + 1 < splits.size() && splits[i + 1].bucket == split.bucket &&
        splits[i + 1].partition == split.partition)
      continue;
    for (auto& [bucket, writer] : writers) STROM_TRY(writer.finish());
    writers.clear();
  }
  return {};
}

}  // namespace strom::tier
