#include "scan/history/lake_bases.h"

#include <algorithm>
#include <set>
#include <span>

namespace strom::scan {

using lake::SnapshotSummary;
using model::Offset;
using tier::SourceBucket;

namespace {

// A snapshot's time is from the worker's clock, which may be behind the leader's.
constexpr int64_t kWorkerSkewMs = 1'000;

}  // namespace

// The offsets of a replaced snapshot are deleted. Its newest row gives a lower bound for them, provided that
// the changelog has that very record: this rules out other partitions of the same name and reused offsets.
Result<std::optional<LakeRowSurvey>> LakeBases::locate(const SnapshotSummary& snapshot,
                                                       const SourceBucket& bucket) {
  const auto [known, added] = located_.try_emplace({snapshot.id, bucket.id});
  if (!added) return known->second;
  const PartitionSplits& splits = *STROM_TRY(history_.splits(snapshot.id, false));
  const LakeRowSurvey rows =
      STROM_TRY(history_.survey(splits_of(splits, bucket.partition.value_or(""), bucket.id.bucket.value)));
  if (rows.newest_offset >= bucket.start && rows.newest_ms <= snapshot.time_ms &&
      STROM_TRY(first_commit_time(parts_, bucket, rows.newest_offset)) == rows.newest_ms)
    known->second = rows;
  return known->second;
}

Result<std::optional<Route>> LakeBases::route_from(const SnapshotSummary& snapshot,
                                                   const SourceBucket& bucket, int64_t time_ms,
                                                   int64_t records, bool reversible) {
  const Offset cut = STROM_TRY(timeline_.cut(bucket, time_ms));
  Route route{Route::Base::kLake, std::min(cut, STROM_TRY(timeline_.cut(bucket, snapshot.time_ms))), cut, cut,
              snapshot.id};
  if (reversible)
    route.to = std::max(cut, STROM_TRY(timeline_.cut(bucket, snapshot.time_ms + kWorkerSkewMs)));
  if (route.records() >= records) return std::optional<Route>();
  const std::optional<LakeRowSurvey> rows = STROM_TRY(locate(snapshot, bucket));
  if (!rows || rows->newest_offset >= route.to) return std::optional<Route>();
  route.from = std::min(cut, rows->newest_offset.next());
  return route.records() < records ? std::optional(route) : std::nullopt;
}

Result<std::optional<Route>> LakeBases::nearer_route(const SourceBucket& bucket, int64_t time_ms,
                                                     int64_t records, bool reversible) {
  // Locating a snapshot reads the bucket's rows once more.
  const PartitionSplits& registered = *STROM_TRY(history_.splits(std::nullopt, false));
  records -= rows_of(splits_of(registered, bucket.partition.value_or(""), bucket.id.bucket.value));
  std::optional<Route> best;
  if (records <= 0) return best;
  const std::vector<SnapshotSummary>& all = *STROM_TRY(history_.snapshots());
  const auto snapshots = std::span(all).first(snapshots_since_removal(all, record_.node));
  auto before = std::ranges::find_if(
      snapshots, [&](const SnapshotSummary& snapshot) { return snapshot.time_ms <= time_ms; });
  // A delete leaves no row that would show a snapshot to be past the cut, so its time must rule that out.
  const Offset cut = STROM_TRY(timeline_.cut(bucket, time_ms));
  for (; !reversible && before != snapshots.end(); ++before) {
    const Offset latest = STROM_TRY(timeline_.cut(bucket, before->time_ms + kWorkerSkewMs));
    if (latest <= cut) break;
  }
  std::vector<const SnapshotSummary*> candidates;
  if (before != snapshots.end()) candidates.push_back(&*before);
  if (before != snapshots.begin() && reversible) candidates.push_back(&*std::prev(before));
  for (const SnapshotSummary* snapshot : candidates) {
    const auto route = route_from(*snapshot, bucket, time_ms, best ? best->records() : records, reversible);
    STROM_TRY(parts_.check_running());
    if (route.code() == ErrorCode::kLakeSnapshotNotExist) continue;  // it has expired meanwhile
    if (STROM_TRY(route)) best = *route;
  }
  return best;
}

bool LakeBases::has_all_dropped_rows(const SnapshotSummary& snapshot) const {
  const int64_t since = record_.node.lake_only_since;
  return since > 0 && snapshot.tiering && model::offsets_file_number(snapshot.tiering->offsets_path) >= since;
}

// Whether the snapshot is the first of a lake table that started empty.
bool LakeBases::is_first(const SnapshotSummary& snapshot) const {
  if (!snapshot.tiering || has_all_dropped_rows(snapshot)) return false;
  const std::string& file = snapshot.tiering->offsets_path;
  return model::offsets_file_number(file) > 0 && !model::was_prepared_after_another(file, std::nullopt);
}

// A row that is older than the first record of its bucket is from an earlier partition. A bucket whose log
// was trimmed proves nothing, so kNone holds only for the others.
Result<Inheritance> LakeBases::search_earlier_partition(const std::string& partition) {
  int64_t first_ms = INT64_MAX;
  std::set<int32_t> whole;
  for (const SourceBucket& bucket : timeline_.partitions().at(partition)) {
    if (bucket.start.value > 0) continue;
    whole.insert(bucket.id.bucket.value);
    first_ms =
        std::min(first_ms, STROM_TRY(first_commit_time(parts_, bucket, Offset(0))).value_or(INT64_MAX));
  }
  if (whole.empty() || !history_.has_system_columns()) return Inheritance::kUnknown;
  if (STROM_TRY(history_.has_row_before(std::nullopt, partition, whole, first_ms))) return Inheritance::kSome;
  if (first_ms == INT64_MAX) return Inheritance::kNone;
  // The new partition may have overwritten every such row. They are then in the last snapshot before its
  // first record, or in the next one if that round was already running.
  const std::vector<SnapshotSummary>& snapshots = *STROM_TRY(history_.snapshots());
  for (size_t i = 0; i < snapshots.size(); ++i) {
    if (i + 1 < snapshots.size() && snapshots[i + 1].time_ms > first_ms + kWorkerSkewMs) continue;
    if (STROM_TRY(history_.has_row_before(snapshots[i].id, partition, whole, first_ms)))
      return Inheritance::kSome;
    if (snapshots[i].time_ms < first_ms - kWorkerSkewMs) return Inheritance::kNone;
  }
  return !snapshots.empty() && is_first(snapshots.back()) ? Inheritance::kNone : Inheritance::kUnknown;
}

Result<Inheritance> LakeBases::inheritance(const SourceBucket& bucket) {
  const std::string name = bucket.partition.value_or("");
  const PartitionSplits& registered = *STROM_TRY(history_.splits(std::nullopt, false));
  const bool tiered = timeline_.lake_end(bucket).has_value();
  if (!tiered && !splits_of(registered, name, bucket.id.bucket.value).empty()) return Inheritance::kSome;
  if (!model::has_lake_only_rows(record_.node, bucket.partition.has_value())) return Inheritance::kNone;
  if (!bucket.partition) return Inheritance::kSome;
  if (!searched_.contains(name)) {
    const Inheritance searched = STROM_TRY(search_earlier_partition(name));
    searched_[name] = searched;
  }
  const Inheritance found = searched_.at(name);
  if (found == Inheritance::kSome) return found;
  // A bucket that was never tiered has overwritten nothing.
  if (!tiered) return Inheritance::kNone;
  return bucket.start.value > 0 ? Inheritance::kUnknown : found;
}

// Whether a partition was dropped after the registered snapshot was committed.
Result<bool> LakeBases::has_unnoticed_drop() const {
  const model::TableInfo& table = parts_.request().table;
  if (!table.is_partitioned()) return false;
  const auto partitions = STROM_TRY(parts_.source().ask(&client::Admin::list_all_partitions, table.path));
  const std::vector<model::PartitionId>& noticed = record_.node.kept_partitions;
  std::set<std::optional<model::PartitionId>> existing(noticed.begin(), noticed.end());
  for (const client::PartitionInfo& partition : partitions) existing.insert(partition.id);
  return std::ranges::any_of(record_.offsets,
                             [&](const auto& entry) { return !existing.contains(entry.first.partition); });
}

Result<int64_t> LakeBases::settled_since() {
  if (settled_since_) return *settled_since_;
  int64_t since = record_.node.commit_time.value_or(model::Timestamp(INT64_MAX)).value;
  if (!STROM_TRY(has_unnoticed_drop())) {
    for (const SnapshotSummary& snapshot : *STROM_TRY(history_.snapshots())) {
      if (has_all_dropped_rows(snapshot)) since = std::min(since, snapshot.time_ms);
    }
  }
  return settled_since_.emplace(since);
}

}  // namespace strom::scan
