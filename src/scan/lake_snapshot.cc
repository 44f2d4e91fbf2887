#include "scan/lake_snapshot.h"

#include <algorithm>
#include <map>

#include "client/lake.h"
#include "scan/history/timeline.h"
#include "scan/lake_pool.h"
#include "scan/pruning.h"
#include "tier/sighting.h"

namespace strom::scan {

using columnar::Split;
using model::LakeLineage;
using tier::SourceBucket;

namespace {

// Whether a log table's servers may still have rows that were removed from its lake.
Result<bool> log_has_removed_rows(const ScanParts& parts, const model::LakeRecord& record) {
  if (!record.node.removal || parts.request().table.has_primary_key()) return false;
  for (const SourceBucket& bucket : STROM_TRY(parts.reader().buckets())) {
    const auto tiered = record.offsets.find(bucket.id);
    if (record.offsets_error.empty() && (tiered == record.offsets.end() || tiered->second <= bucket.start))
      continue;
    const std::optional<int64_t> oldest_ms = STROM_TRY(first_commit_time(parts, bucket, bucket.start));
    if (oldest_ms && *oldest_ms <= record.node.removal->time.value) return true;
  }
  return false;
}

class SnapshotOpener {
 public:
  SnapshotOpener(const ScanParts& parts, const model::LakeRecord& record, ScanPlan& plan,
                 std::vector<columnar::ColumnRange> ranges)
      : parts_(parts),
        table_(parts.request().table),
        record_(record),
        plan_(plan),
        ranges_(std::move(ranges)) {
    std::ranges::move(column_ranges(table_, parts.request().filter), std::back_inserter(ranges_));
  }

  Result<std::optional<std::vector<Split>>> open() {
    Status doubt;
    auto splits = read_splits(doubt);
    if (!splits.ok()) {
      STROM_TRY(fall_back(splits.error()));
      return std::optional<std::vector<Split>>();
    }
    if (lineage_ == LakeLineage::kBehind) warn(fmt::format("{}: {}", table_.path, doubt.error().message));
    return std::optional(*std::move(splits));
  }

 private:
  Result<bool> servers_hold_everything() const {
    if (model::has_lake_only_rows(record_.node, table_.is_partitioned()) || parts_.keeps_expired_rows())
      return false;
    // After an accepted loss, a KV store may have gone on without the lake's rows.
    const int64_t losses = record_.losses.value_or(record_.node.losses());
    if (losses > 0 && (table_.has_primary_key() || !record_.offsets_error.empty())) return false;
    if (table_.is_partitioned() && (!record_.has_names || !record_.offsets_error.empty())) return false;
    // The scan's own listing leaves out the partitions that it does not need.
    std::map<model::TableBucket, SourceBucket> buckets;
    for (SourceBucket& bucket : STROM_TRY(parts_.reader().buckets())) {
      if (bucket.is_historical() ? bucket.end.value > 0 : !table_.has_primary_key() && bucket.start.value > 0)
        return false;
      buckets.emplace(bucket.id, std::move(bucket));
    }
    return std::ranges::all_of(record_.offsets, [&](const auto& entry) {
      const auto found = buckets.find(entry.first);
      return found != buckets.end() && found->second.end >= entry.second;
    });
  }

  // Sets `doubt` if the lake no longer descends from the registered snapshot, whose rows it returns.
  Result<std::vector<Split>> read_splits(Status& doubt) {
    if (!record_.offsets_error.empty()) return Error{ErrorCode::kUnknownServerError, record_.offsets_error};
    LentLake sighted = STROM_TRY(LakePool::lend(parts_.source(), table_, record_));
    plan_.lake = std::move(sighted.table);
    plan_.store = sighted.store;
    lineage_ = model::judge_lineage(record_, record_, sighted.seen);
    if (!model::is_sound(lineage_)) {
      const auto after = STROM_TRY(usable_snapshot(parts_));
      lineage_ = model::judge_lineage(record_, after.value_or(record_), sighted.seen);
    }
    // The table may have been altered since the scan began. Splits fail for a column that they cannot
    // resolve.
    if (plan_.lake != nullptr && !sighted.seen.damage.empty() && !is_current_schema())
      sighted.seen.damage.clear();
    doubt = model::check_lineage(lineage_, record_, sighted.seen);
    const bool may_be_intact = lineage_ <= LakeLineage::kBehind && sighted.seen.damage.empty();
    if (!may_be_intact) return doubt.error();
    auto splits = tier::plan_registered(*plan_.lake, record_, ranges_);
    return splits.ok() || doubt.ok() ? std::move(splits) : doubt.error();
  }

  bool is_current_schema() const {
    const auto now = parts_.source().ask(&client::Admin::table, table_.path);
    return !now.ok() || now->schema_id == table_.schema_id;
  }

  void warn(const std::string& text) const {
    if (parts_.source().warn) parts_.source().warn(text);
  }

  // Succeeds if the scan can do without the lake.
  Status fall_back(const Error& error) {
    const model::LakeSnapshotEntry& entry = *record_.node.latest();
    const std::string reason =
        fmt::format("cannot read snapshot {} of lake table {}: {}", entry.id, table_.path, error.message);
    const auto latest = usable_snapshot(parts_);
    if (latest.ok() && *latest && *(*latest)->node.latest() != entry)
      return Error{ErrorCode::kLakeSnapshotNotExist, reason};
    const bool may_be_ahead = lineage_ == LakeLineage::kAhead || lineage_ == LakeLineage::kDiverged;
    const bool has_removed_rows = record_.node.removal && !table_.has_primary_key();
    if (may_be_ahead || has_removed_rows || !STROM_TRY(servers_hold_everything())) {
      // kLakeSnapshotNotExist would make the scan try again.
      return make_error(
          error.code == ErrorCode::kLakeSnapshotNotExist ? ErrorCode::kInvalidTable : error.code,
          "{}. Use --no-lake to read only what the servers hold{}", reason,
          has_removed_rows ? ", which may include deleted rows" : "");
    }
    warn(reason + ". Reading all rows from the servers instead");
    return {};
  }

  const ScanParts& parts_;
  const model::TableInfo& table_;
  const model::LakeRecord& record_;
  ScanPlan& plan_;
  std::vector<columnar::ColumnRange> ranges_;
  LakeLineage lineage_ = LakeLineage::kRegistered;
};

}  // namespace

Result<std::optional<model::LakeRecord>> usable_snapshot(const ScanParts& parts) {
  const Source& source = parts.source();
  const model::TableInfo& table = parts.request().table;
  const bool changelog = table.has_primary_key() && parts.request().changelog;
  if (!source.use_lake || !table.properties.contains(model::kLakeEnabledKey) || changelog)
    return std::optional<model::LakeRecord>();
  client::LakeClient lake(source.connection);
  model::LakeRecord record = STROM_TRY(
      source.ask([&](client::Admin&, async::Deadline until) { return lake.readable_record(table, until); }));
  if (table.options.lake_enabled && record.node.holds_writes) {
    return make_error(ErrorCode::kInvalidTable,
                      "the lake of {} is ahead of the servers, as after a restore; {}, or use --no-lake to "
                      "read only what the servers hold",
                      table.path, model::lake_repair_advice(table.path));
  }
  if (record.node.latest() == nullptr) return std::optional<model::LakeRecord>();
  if (table.options.lake_enabled) return std::optional(std::move(record));
  if (STROM_TRY(log_has_removed_rows(parts, record))) {
    return make_error(
        ErrorCode::kInvalidTable,
        "the lake of {} is disabled, and its log still has rows that were deleted from the lake; "
        "set {}=true, or use --no-lake to read them too",
        table.path, model::kLakeEnabledKey);
  }
  if (source.warn)
    source.warn(fmt::format("the lake of {} is disabled, so rows that are only in the lake are not read",
                            table.path));
  return std::optional<model::LakeRecord>();
}

Result<std::optional<std::vector<Split>>> open_lake_snapshot(
    const ScanParts& parts, const model::LakeRecord& record, ScanPlan& plan,
    const std::vector<columnar::ColumnRange>& ranges) {
  return SnapshotOpener(parts, record, plan, ranges).open();
}

}  // namespace strom::scan
