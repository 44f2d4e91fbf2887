#include "tier/repair/comparison.h"

#include <algorithm>
#include <map>

#include "tier/repair/partition.h"

namespace strom::tier {

using columnar::Split;
using model::LakeLineage;
using model::Offset;

namespace {

class TableComparison {
 public:
  explicit TableComparison(const Comparison& how) : how_(how) {}

  Result<Differences> run() {
    buckets_ = STROM_TRY(how_.reader.buckets());
    for (const SourceBucket& bucket : buckets_) {
      if (!bucket.is_historical()) partition(bucket.partition.value_or("")).live.push_back(bucket);
    }
    for (const SourceBucket& bucket : buckets_) {
      if (bucket.is_historical()) STROM_TRY(add_historical(bucket));
    }
    if (how_.lake != nullptr) STROM_TRY(add_lake());
    for (auto& [name, sources] : partitions_) {
      STROM_TRY(how_.table.has_primary_key() ? compare_keyed_partition(sources)
                                             : compare_log_partition(sources));
      if (is_missing(sources)) found_.missing_partitions.push_back(name);
    }
    add_losses_of_dropped_partitions();
    found_.restores_removed = found_.restores_removed || was_rolled_back_past_removal();
    return std::move(found_);
  }

 private:
  PartitionSources& partition(const std::string& name) {
    return partitions_.try_emplace(name, how_, found_, name).first->second;
  }

  // A partition that was dropped before the last registered commit has no later rows.
  bool is_missing(const PartitionSources& sources) const {
    if (!sources.live.empty() || sources.current.empty() || !sources.historical.empty()) return false;
    if (how_.lineage == LakeLineage::kForeign) return how_.table.has_primary_key();
    const model::LakeTableNode& node = how_.record.node;
    const bool is_new = sources.snapshot ? sources.snapshot->empty() : !model::has_lake_only_rows(node, true);
    return how_.lineage == LakeLineage::kAhead &&
           (is_new || model::Timestamp(sources.newest_timestamp) > node.commit_time);
  }

  Status add_historical(const SourceBucket& bucket) {
    const auto undecodable = [](const client::LogRows&, const Error&) { return Status(); };
    if (bucket.start < bucket.end) {
      auto log = STROM_TRY(how_.reader.read_log(bucket, bucket.start, bucket.end, undecodable));
      STROM_TRY(read_all(std::move(log), [&](const columnar::Batch& rows) -> Status {
        for (const auto& [name, part] : STROM_TRY(historical_rows_by_partition(how_, rows))) {
          std::vector<SourceBucket>& known = partition(name).historical;
          if (known.empty() || known.back().id != bucket.id) known.push_back(bucket);
        }
        return how_.keep_going();
      }));
    }
    PartitionSources(how_, found_, "").conclude(bucket, bucket.end);
    return {};
  }

  // Nullopt if the registered snapshot is gone.
  Result<std::optional<std::vector<Split>>> registered_splits() const {
    const model::LakeSnapshotEntry* entry = how_.record.node.latest();
    const bool is_current =
        model::is_sound(how_.lineage) && !how_.rebuild && how_.record.offsets_error.empty();
    if (entry == nullptr || is_current) return std::optional<std::vector<Split>>();
    auto splits = how_.lake->plan_detached(std::string(model::offsets_file_name(entry->tiered_file)));
    if (splits.code() == ErrorCode::kLakeSnapshotNotExist) return std::optional<std::vector<Split>>();
    return std::optional(STROM_TRY(std::move(splits)));
  }

  Status add_lake() {
    std::vector<Split> current;
    if (const auto id = how_.lake->head().current) current = STROM_TRY(how_.lake->plan(*id, {}));
    auto snapshot = STROM_TRY(registered_splits());
    has_snapshot_ = snapshot.has_value();
    std::vector<Split> all = current;
    if (snapshot) all.insert(all.end(), snapshot->begin(), snapshot->end());
    // The comparison reports a file that cannot be read.
    const auto found = has_offsets(all);
    const bool with_offsets = !found.ok() || *found || all.empty();
    for (auto& [name, splits] : STROM_TRY(splits_by_partition(how_.table, std::move(current))))
      partition(name).current = std::move(splits);
    for (auto& [name, splits] :
         STROM_TRY(splits_by_partition(how_.table, std::move(snapshot).value_or(std::vector<Split>()))))
      partition(name).snapshot = std::move(splits);
    for (auto& [name, sources] : partitions_) {
      sources.with_offsets = with_offsets;
      if (has_snapshot_ && !sources.snapshot) sources.snapshot.emplace();
    }
    const lake::ExpiredRows expired = how_.lake->expired_rows();
    for (const auto& [bucket, tail] : expired.tails) {
      if (const auto known = partitions_.find(bucket.first); known != partitions_.end())
        known->second.expired_tails[bucket.second] = tail;
    }
    return {};
  }

  // The repair keeps the rows that such a lake has again.
  bool was_rolled_back_past_removal() const {
    const std::optional<model::PreparedRemoval>& removal = how_.record.node.removal;
    if (!removal || how_.lineage != LakeLineage::kBehind || how_.lake == nullptr) return false;
    const std::optional<lake::TieringSnapshot> kept = how_.lake->head().tiering;
    return kept && model::offsets_file_number(kept->offsets_path) < removal->number;
  }

  // Nothing lists such rows any more, so the node's record of when the lake first had them must decide.
  void add_losses_of_dropped_partitions() {
    if (model::is_sound(how_.lineage) || how_.lineage == LakeLineage::kAhead || has_snapshot_) return;
    const model::LakeTableNode& node = how_.record.node;
    const auto is_gone = [&](const auto& entry) {
      if (entry.first.partition && std::ranges::count(node.kept_partitions, *entry.first.partition) > 0)
        return false;
      const auto bucket = std::ranges::find(buckets_, entry.first, &SourceBucket::id);
      return bucket == buckets_.end() ? entry.second > Offset(0)
                                      : bucket->is_historical() && bucket->start > Offset(0);
    };
    const auto kept = how_.lake != nullptr ? how_.lake->head().tiering : std::nullopt;
    const bool kept_them = (how_.lineage == LakeLineage::kUnproven && found_.is_complete()) ||
                           (kept && node.lake_only_since > 0 &&
                            model::offsets_file_number(kept->offsets_path) >= node.lake_only_since);
    if (std::ranges::any_of(how_.record.offsets, is_gone) ||
        (model::has_lake_only_rows(node, how_.table.is_partitioned()) && !kept_them)) {
      found_.losses.emplace_back(
          "any rows that only the registered snapshot had, such as those of dropped partitions");
    }
  }

  const Comparison& how_;
  Differences found_;
  std::vector<SourceBucket> buckets_;
  std::map<std::string, PartitionSources> partitions_;
  bool has_snapshot_ = false;
};

}  // namespace

Result<Differences> compare_with_lake(const Comparison& comparison) {
  return TableComparison(comparison).run();
}

}  // namespace strom::tier
