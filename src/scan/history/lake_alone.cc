#include "scan/history/lake_alone.h"

#include <algorithm>
#include <utility>

#include "client/lake.h"
#include "scan/cut.h"
#include "scan/history/lake_history.h"
#include "scan/history/wide_scan.h"
#include "scan/lake_access.h"
#include "scan/lake_pool.h"
#include "scan/pruning.h"
#include "scan/scan_prefetch.h"
#include "tier/sighting.h"

namespace strom::scan {

using lake::SnapshotSummary;

namespace {

Result<model::LakeRecord> read_registration(const Source& source, const model::TableInfo& table) {
  client::LakeClient lake(source.connection);
  return source.ask(
      [&](client::Admin&, async::Deadline until) { return lake.readable_record(table, until); });
}

// Opens the lake table in `plan`, unless it may be another table's or hold rows that the servers never had.
Result<model::LakeRecord> open_lake_alone(const Source& source, const model::TableInfo& table,
                                          ScanPlan& plan) {
  if (!table.options.lake_format && table.has_bucket_key()) {
    return make_error(ErrorCode::kLakeStorageNotConfigured,
                      "table {} has no lake. It was created without a lake format, so its rows may have to "
                      "be copied into a new table with {}=true",
                      table.path, model::kLakeEnabledKey);
  }
  if (!table.options.lake_format || !table.properties.contains(model::kLakeEnabledKey)) {
    return make_error(ErrorCode::kLakeStorageNotConfigured, "table {} has no lake; set {}=true to tier it",
                      table.path, model::kLakeEnabledKey);
  }
  STROM_TRY(check_lake_access(source, table.path));
  model::LakeRecord record = STROM_TRY(read_registration(source, table));
  LentLake sighted = STROM_TRY(LakePool::lend(source, table, record, /*even_if_disabled=*/true));
  plan.lake = std::move(sighted.table);
  plan.store = sighted.store;
  model::LakeLineage lineage = model::judge_lineage(record, record, sighted.seen);
  if (!model::is_sound(lineage))
    lineage = model::judge_lineage(record, STROM_TRY(read_registration(source, table)), sighted.seen);
  // Only enabling the lake adopts a lake table that names no owner.
  if (!table.options.lake_enabled && record.node.latest() == nullptr && sighted.seen.has_snapshots &&
      sighted.seen.owner.empty())
    lineage = model::LakeLineage::kForeign;
  // Splits fail by themselves for a column that they cannot resolve.
  if (plan.lake != nullptr) sighted.seen.damage.clear();
  const Status sound = model::check_lineage(lineage, record, sighted.seen);
  if (sound.ok() || (plan.lake != nullptr && lineage == model::LakeLineage::kUnproven)) return record;
  return make_error(ErrorCode::kInvalidTable, "cannot read the lake of {}: {}", table.path,
                    sound.error().message);
}

Status check_snapshot_id(const ScanRequest& request, const std::vector<SnapshotSummary>& snapshots,
                         const model::LakeTableNode& node, int64_t id) {
  const auto found = std::ranges::find(snapshots, id, &SnapshotSummary::id);
  if (found != snapshots.end()) {
    if (std::cmp_less(found - snapshots.begin(), snapshots_since_removal(snapshots, node))) return {};
    return make_error(ErrorCode::kInvalidTable,
                      "cannot read lake snapshot {} of {}: rows were deleted from its lake since then", id,
                      request.table.path);
  }
  return make_error(
      ErrorCode::kInvalidTable,
      "lake snapshot {} of {} not found; it may have expired. `strom lake snapshots {}` lists the snapshots",
      id, request.table.path, request.table.path);
}

}  // namespace

Result<LakeSnapshotList> list_lake_snapshots(const Source& source, const model::TableInfo& table) {
  ScanPlan plan;
  const model::LakeRecord record = STROM_TRY(open_lake_alone(source, table, plan));
  LakeSnapshotList list{STROM_TRY(own_snapshots(*plan.lake, record)), std::nullopt};
  std::ranges::reverse(list.snapshots);
  if (const model::LakeSnapshotEntry* registered = record.node.latest()) list.registered = registered->id;
  return list;
}

Result<std::shared_ptr<ScanPlan>> plan_lake_alone(const ScanParts& parts) {
  const ScanRequest& request = parts.request();
  const model::TableInfo& table = request.table;
  auto plan = std::make_shared<ScanPlan>();
  const model::LakeRecord record = STROM_TRY(open_lake_alone(parts.source(), table, *plan));
  std::vector<columnar::ColumnRange> ranges = column_ranges(table, request.filter);
  if (request.timestamps != TimeRange() && !table.has_primary_key() &&
      table.schema.find(columnar::kTimestampColumn) == nullptr)
    ranges.push_back(timestamp_range(request.timestamps));
  std::vector<columnar::Split> splits;
  if (const std::optional<int64_t> id = request.lake_snapshot) {
    STROM_TRY(check_snapshot_id(request, STROM_TRY(own_snapshots(*plan->lake, record)), record.node, *id));
    splits = STROM_TRY(plan->lake->plan(*id, ranges));
    plan->snapshot = id;
  } else if (const model::LakeSnapshotEntry* registered = record.node.latest()) {
    splits = STROM_TRY(tier::plan_registered(*plan->lake, record, ranges));
    plan->snapshot = registered->id;
  }
  const int64_t read = plan->snapshot.value_or(-1);
  if (request.cut != nullptr &&
      request.cut->fix(Cut::Fact::kLakeSnapshot, table.path.to_string(), read) != read)
    return request.cut->lose(table.path, "its lake has a newer snapshot");
  PlanStep all;
  for (auto& [name, buckets] : STROM_TRY(Selection(request).group(std::move(splits)))) {
    std::map<int32_t, std::vector<Part>> by_bucket;
    for (auto& [bucket, in_bucket] : buckets) {
      all.splits.insert(all.splits.end(), in_bucket.begin(), in_bucket.end());
      for (const columnar::Split& split : in_bucket)
        std::ranges::move(parts.divided_split(split, {.buckets = request.buckets}),
                          std::back_inserter(by_bucket[bucket]));
    }
    add_partition_parts(*plan, std::move(by_bucket), request.ordered && !table.has_primary_key());
  }
  prefetch_steps(*plan, {std::move(all)}, parts);
  return plan;
}

}  // namespace strom::scan
