#include "scan/history/lake_history.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "scan/history/timeline.h"
#include "scan/pruning.h"
#include "tier/sighting.h"

namespace strom::scan {

using columnar::ColumnRange;
using columnar::Split;
using lake::SnapshotSummary;

Result<std::vector<SnapshotSummary>> own_snapshots(columnar::LakeTable& lake,
                                                   const model::LakeRecord& record) {
  std::vector<SnapshotSummary> snapshots;
  size_t proven = 0;  // the snapshots that follow this table's first commit
  STROM_TRY(lake.visit_history([&](SnapshotSummary snapshot) {
    const std::optional<lake::TieringSnapshot>& tiering = snapshot.tiering;
    if (tiering && !tiering->owner.empty() && !model::is_same_lake_owner(tiering->owner, record.owner)) {
      snapshots.resize(proven);
      return false;
    }
    if (tiering) proven = snapshots.size() + 1;
    snapshots.push_back(std::move(snapshot));
    return snapshots.size() < kMaxHistorySnapshots;
  }));
  return snapshots;
}

size_t snapshots_since_removal(const std::vector<SnapshotSummary>& snapshots,
                               const model::LakeTableNode& node) {
  if (!node.removal) return snapshots.size();
  size_t count = 0;
  for (size_t i = 0; i < snapshots.size(); ++i) {
    const std::optional<lake::TieringSnapshot>& tiering = snapshots[i].tiering;
    const bool is_registered = node.latest() != nullptr && node.latest()->id == snapshots[i].id;
    if (is_registered ||
        (tiering && model::offsets_file_number(tiering->offsets_path) >= node.removal->number))
      count = i + 1;
  }
  return count;
}

std::string removal_since(const model::LakeTableNode& node, int64_t time_ms) {
  const bool is_earlier = node.removal && time_ms < node.removal->time.value;
  return is_earlier ? "rows were deleted from its lake since then" : "";
}

Result<const std::vector<SnapshotSummary>*> LakeHistory::snapshots() {
  if (snapshots_) return &std::as_const(*snapshots_);
  std::vector<SnapshotSummary> all = STROM_TRY(own_snapshots(lake_, record_));
  // A later snapshot may have changes past the listed ends of the logs, which no replay would undo.
  const model::LakeSnapshotEntry& entry = *record_.node.latest();
  const auto is_registered = [&entry](const SnapshotSummary& snapshot) {
    return snapshot.id == entry.id ||
           (snapshot.tiering &&
            model::is_registered_snapshot(entry, snapshot.id, snapshot.tiering->offsets_path));
  };
  all.erase(all.begin(), std::ranges::find_if(all, is_registered));
  std::erase_if(all, [](const SnapshotSummary& snapshot) { return !snapshot.tiering; });
  return &std::as_const(snapshots_.emplace(std::move(all)));
}

Result<std::vector<Split>> LakeHistory::plan(std::optional<int64_t> snapshot,
                                             const std::vector<ColumnRange>& ranges) {
  STROM_TRY(parts_.check_running());
  return snapshot ? lake_.plan(*snapshot, ranges) : tier::plan_registered(lake_, record_, ranges);
}

Result<const PartitionSplits*> LakeHistory::splits(std::optional<int64_t> snapshot, bool filtered) {
  const model::TableInfo& table = parts_.request().table;
  std::vector<ColumnRange> ranges = column_ranges(table, parts_.request().filter);
  const auto is_on_rows = [&](const ColumnRange& range) {
    return std::ranges::count(table.partition_keys, range.column) == 0;
  };
  if (!filtered) std::erase_if(ranges, is_on_rows);
  const auto key = std::pair(snapshot, std::ranges::any_of(ranges, is_on_rows));
  if (!splits_.contains(key)) {
    PartitionSplits planned = STROM_TRY(selection_.group(STROM_TRY(plan(snapshot, ranges))));
    splits_.emplace(key, std::move(planned));
  }
  return &std::as_const(splits_.at(key));
}

Result<LakeRowSurvey> LakeHistory::survey(const std::vector<Split>& splits) const {
  const columnar::SchemaPtr system = columnar::change_schema({});
  const columnar::SchemaPtr schema =
      arrow::schema({system->GetFieldByName(columnar::kOffsetColumn)->WithNullable(true),
                     system->GetFieldByName(columnar::kTimestampColumn)->WithNullable(true)});
  LakeRowSurvey found;
  for (const Split& split : splits) {
    columnar::BatchStream rows = STROM_TRY(split.open(schema));
    while (const columnar::Batch batch = STROM_TRY(rows())) {
      STROM_TRY(parts_.check_running());
      const arrow::ArrayVector& columns = batch->columns();
      const int64_t* offsets = int64_values(batch, columnar::kOffsetColumn);
      const int64_t* times = int64_values(batch, columnar::kTimestampColumn);
      for (int64_t row = 0; row < batch->num_rows(); ++row) {
        if (columns[0]->IsNull(row) || columns[1]->IsNull(row) || times[row] < 0) continue;
        found.oldest_ms = std::min(found.oldest_ms, times[row]);
        if (std::pair(times[row], offsets[row]) < std::pair(found.newest_ms, found.newest_offset.value))
          continue;
        found.newest_ms = times[row];
        found.newest_offset = model::Offset(offsets[row]);
      }
    }
  }
  return found;
}

Result<bool> LakeHistory::has_row_before(std::optional<int64_t> snapshot, const std::string& partition,
                                         const std::set<int32_t>& buckets, int64_t time_ms) {
  const PartitionSplits& all = *STROM_TRY(splits(snapshot, false));
  const auto found = all.find(partition);
  if (found == all.end()) return false;
  // File statistics usually rule out every file.
  std::vector<ColumnRange> ranges{timestamp_range({0, time_ms - 1})};
  const std::vector<format::Value>& values = found->second.begin()->second.front().partition;
  for (size_t i = 0; i < values.size(); ++i)
    ranges.push_back({parts_.request().table.partition_keys.at(i), values[i], values[i]});
  PartitionSplits older = STROM_TRY(selection_.group(STROM_TRY(plan(snapshot, ranges))));
  for (const auto& [bucket, in_bucket] : older[partition]) {
    if (buckets.contains(bucket) && STROM_TRY(survey(in_bucket)).oldest_ms < time_ms) return true;
  }
  return false;
}

const std::vector<Split>& splits_of(const PartitionSplits& splits, const std::string& partition,
                                    int32_t bucket) {
  static const std::vector<Split> kNone;
  const auto buckets = splits.find(partition);
  if (buckets == splits.end()) return kNone;
  const auto found = buckets->second.find(bucket);
  return found == buckets->second.end() ? kNone : found->second;
}

int64_t rows_of(const std::vector<Split>& splits) {
  int64_t rows = 0;
  for (const Split& split : splits) rows += split.rows;
  return rows;
}

}  // namespace strom::scan
