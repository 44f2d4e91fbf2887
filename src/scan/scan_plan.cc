#include "scan/scan_plan.h"

#include <algorithm>

#include "client/table_keys.h"
#include "columnar/offset_order.h"
#include "scan/cut.h"
#include "scan/index_scan.h"
#include "scan/lake_access.h"
#include "scan/lake_snapshot.h"
#include "scan/missing_columns.h"
#include "scan/pruning.h"
#include "scan/refill_view.h"
#include "scan/scan_prefetch.h"
#include "scan/table_listing.h"
#include "tier/bucket_plan.h"

namespace strom::scan {

using client::Position;
using columnar::Split;
using model::Offset;
using tier::SourceBucket;

namespace {

constexpr size_t kMaxLookups = 16'384;  // keys times buckets
constexpr size_t kMaxJoinedLookups = 64'000;

// A partition, or an unpartitioned table. One that only the lake holds has no buckets.
struct PartitionContent {
  std::vector<SourceBucket> buckets;
  std::map<int32_t, std::vector<Split>> splits;  // by bucket; -1 mixes buckets
  int32_t bucket_count = 0;                      // on the servers; 0 if unknown
  int32_t lake_bucket_count = 0;
  bool looked_up = false;
};

Result<std::shared_ptr<ScanPlan>> with_parts(Result<std::shared_ptr<ScanPlan>> plan, const ScanParts& parts) {
  if (!plan.ok()) return plan;
  const std::vector<PlanStep> steps = std::exchange((*plan)->steps, {});
  (*plan)->parts = parts_of_steps(steps, parts);
  prefetch_steps(**plan, steps, parts);
  return plan;
}

class Planner {
 public:
  // With `tracks_ends`, the steps update the plan's end offsets when they are read.
  Planner(const ScanParts& parts, bool tracks_ends)
      : parts_(parts), request_(parts.request()), table_(request_.table), tracks_ends_(tracks_ends) {}

  bool names_keys() const {
    return lookup_keys().has_value() || has_short_match(parts_.source(), table_, index_matches());
  }
  bool may_use_index() const { return may_look_up() && !lookup_keys(); }

  Result<std::shared_ptr<ScanPlan>> plan() {
    STROM_TRY(await_readable_refill(parts_));
    if (!skips_refilled_buckets(request_)) return plan_table();
    selection_.skip_refilled();
    if (!table_.refill.scope.partitions.entries.empty()) {
      STROM_TRY(plan_table());
    } else {
      STROM_TRY(fix_refill_time(parts_));
    }
    std::ranges::move(STROM_TRY(successor_steps(parts_)), std::back_inserter(plan_->steps));
    return plan_;
  }

  Result<std::shared_ptr<ScanPlan>> plan_table() {
    // Without a cut, the snapshot may be ahead of the listed end offsets, which only adds rows that were
    // written after the scan began.
    adopt(STROM_TRY(list_table(parts_, selection_)));
    const auto keys = lookup_keys();
    if (!keys) STROM_TRY(choose_complete_index());
    const bool reads_lake = keys || index_ ? table_.is_partitioned() || has_lake_only_rows()
                                           : request_.from.kind != Position::Kind::kLatest;
    if (snapshot_ && reads_lake) STROM_TRY(add_lake());
    warn_of_expired_keys();
    if (keys && plan_lookup(*keys)) return plan_;
    if (std::ranges::any_of(historical_.buckets, std::bind_front(&Planner::is_lake_past_cut, this)))
      return lake_past_cut();
    if (merges()) plan_historical_rows();
    for (auto& [name, partition] : partitions_) {
      if (!merges()) {
        STROM_TRY(plan_log(name, partition));
      } else if (!partition.looked_up) {
        STROM_TRY(check_bucket_counts(name, partition));
        STROM_TRY(plan_current_rows(partition));
      }
    }
    if (!merges()) STROM_TRY(plan_historical_log());
    if (index_) plan_index_lookup();
    return plan_;
  }

  Result<std::shared_ptr<ScanPlan>> plan_after(const ScanPlan& previous) {
    adopt(STROM_TRY(list_buckets(parts_, selection_)));
    partitions_[std::string(model::kHistoricalPartition)] = historical_;
    for (const auto& [name, partition] : partitions_) {
      for (const SourceBucket& bucket : partition.buckets) {
        const auto known = previous.ends.find(bucket.id);
        add_log(plan_->steps, bucket, known != previous.ends.end() ? known->second : bucket.start);
      }
    }
    return plan_;
  }

 private:
  bool merges() const { return table_.has_primary_key() && !request_.changelog; }

  void adopt(TableListing listing) {
    snapshot_ = std::move(listing.snapshot);
    skips_replaced_ = snapshot_ && has_replaced_rows(table_, *snapshot_);
    if (skips_replaced_ && table_.refill.scope.partitions.entries.empty()) snapshot_.reset();
    for (auto& [name, listed] : listing.partitions) {
      PartitionContent& partition = name == model::kHistoricalPartition ? historical_ : partitions_[name];
      partition = {.buckets = std::move(listed.buckets), .splits = {}, .bucket_count = listed.bucket_count};
    }
  }

  std::optional<Offset> lake_end(const SourceBucket& bucket) const {
    return plan_->snapshot ? tiered_end(snapshot_, bucket) : std::nullopt;
  }

  bool is_lake_past_cut(const SourceBucket& bucket) const {
    return request_.cut != nullptr && lake_end(bucket) > bucket.end;
  }

  Error lake_past_cut() const { return request_.cut->lose(table_.path, "its lake has newer rows"); }

  // Whoever asks by key most likely expects what a lookup finds.
  void warn_of_expired_keys() const {
    if (!merges() || !parts_.keeps_expired_rows() || request_.with_expired_rows || !parts_.source().warn)
      return;
    if (!candidate_keys(table_, request_.filter, table_.schema.primary_key(), kMaxLookups) &&
        matching_indexes(request_).empty())
      return;
    parts_.source().warn(
        fmt::format("the result includes rows of {} whose TTL has expired, if there are any; set {}=true to "
                    "leave them out",
                    table_.path, model::kKvTtlHideExpiredKey));
  }

  bool may_look_up() const {
    if (request_.cut != nullptr && request_.cut->use_of(table_.path).shares_rows) return false;
    return merges() && !request_.resumable && !parts_.keeps_expired_rows() && parts_.table_columns_only() &&
           request_.buckets.empty() && request_.partitions.entries.empty();
  }

  std::vector<IndexMatch> index_matches() const {
    return may_look_up() ? matching_indexes(request_) : std::vector<IndexMatch>();
  }

  Status choose_complete_index() {
    std::vector<IndexMatch> matches = index_matches();
    if (matches.empty()) return {};
    std::vector<SourceBucket> buckets;
    for (const auto& [name, partition] : partitions_)
      buckets.insert(buckets.end(), partition.buckets.begin(), partition.buckets.end());
    IndexChoice choice = STROM_TRY(choose_index(parts_.source(), request_, std::move(matches), buckets));
    index_ = std::move(choice.match);
    plan_->index_explanation = std::move(choice.explanation);
    return {};
  }

  void plan_index_lookup() {
    if (!plan_->steps.empty()) {
      plan_->index_explanation = fmt::format(
          "{} where the lake may have rows that the servers lack",
          indexed_.empty() ? fmt::format("SCAN of {} without index {},", table_.path, index_->index.name)
                           : plan_->index_explanation + "; SCAN");
    }
    if (!indexed_.empty()) plan_->steps.push_back(index_step(*index_, std::move(indexed_)));
  }

  // The keys to look up instead of scanning the servers' buckets.
  std::optional<std::vector<format::RowValue>> lookup_keys() const {
    if (!may_look_up()) return std::nullopt;
    int32_t buckets = table_.bucket_count;
    for (const auto& [name, partition] : partitions_) buckets = std::max(buckets, partition.bucket_count);
    const size_t limit =
        std::max({kMaxLookups / static_cast<size_t>(buckets),
                  std::min(kMaxJoinedKeys, kMaxJoinedLookups / static_cast<size_t>(buckets)), size_t{1}});
    // Without before images, only the lake gives the rows of a range as they were at a cut.
    const bool short_ranges =
        table_.options.changelog_image == model::ChangelogImage::kFull || !table_.options.lake_enabled;
    auto keys = candidate_keys(table_, request_.filter, table_.schema.primary_key(), limit, short_ranges);
    const auto encoder = client::TableKeys::whole(table_);
    if (!keys || !encoder.ok()) return std::nullopt;
    const auto valid = [&](const format::RowValue& key) {
      return encoder->encode(key).ok() && encoder->partition(key).ok();
    };
    return std::ranges::all_of(*keys, valid) ? keys : std::nullopt;
  }

  // Returns whether the lookup covers all keys. It leaves out a partition in which only the lake may have
  // one of them, such as a row of an earlier partition of the same name.
  // If a partition expires before the lookup, that fails and the scan is planned again.
  bool plan_lookup(std::vector<format::RowValue> keys) {
    std::vector<SourceBucket> buckets;
    for (auto& [name, partition] : partitions_) {
      const auto is_tiered = [&](const SourceBucket& bucket) {
        return lake_end(bucket) || !partition.splits.contains(bucket.id.bucket.value);
      };
      // Another engine's commit removes the mark of the changelog.
      const bool state_suffices = plan_->snapshot && plan_->lake->changelog() == snapshot_->owner &&
                                  !has_lake_only_rows() && !partition.splits.contains(-1) &&
                                  has_same_buckets(partition) &&
                                  std::ranges::all_of(partition.buckets, is_tiered);
      partition.looked_up =
          !partition.buckets.empty() && !may_outlive_state() && (partition.splits.empty() || state_suffices);
      if (partition.looked_up)
        buckets.insert(buckets.end(), partition.buckets.begin(), partition.buckets.end());
    }
    const auto encoder = client::TableKeys::whole(table_);
    const size_t left = std::erase_if(keys, [&](const format::RowValue& key) {
      const auto found = partitions_.find(*encoder->partition(key));
      return found == partitions_.end() || !found->second.looked_up;
    });
    if (!keys.empty()) plan_->steps.push_back(lookup_step(std::move(keys), std::move(buckets)));
    return left == 0;
  }

  bool has_lake_only_rows() const {
    if (!snapshot_) return false;
    return model::has_lake_only_rows(snapshot_->node, table_.is_partitioned()) || may_outlive_state();
  }

  // A KV store may then have rows that the lake has deleted, so it does not suffice even without splits.
  bool may_outlive_state() const {
    return snapshot_ && table_.has_primary_key() && snapshot_->node.may_outlive_state();
  }

  static bool has_same_buckets(const PartitionContent& partition) {
    const int32_t in_lake = partition.lake_bucket_count;
    return partition.bucket_count == 0 || in_lake == 0 || in_lake == partition.bucket_count;
  }

  // A log that ends before the lake does may have reused offsets. The listing is older than the snapshot.
  Status check_logs_reach_lake() const {
    const auto is_short = [this](const SourceBucket& bucket) { return lake_end(bucket) > bucket.end; };
    const auto has_short = [&](const auto& entry) {
      return std::ranges::any_of(entry.second.buckets, is_short);
    };
    if (std::ranges::none_of(partitions_, has_short)) return {};
    const auto wanted = [this](const std::string& name) { return partitions_.contains(name); };
    for (const SourceBucket& bucket : STROM_TRY(parts_.reader().buckets(wanted))) {
      if (!is_short(bucket)) continue;
      return make_error(
          ErrorCode::kLogOffsetOutOfRange,
          "the lake has {} of {} up to offset {}, but its log ends at {}; {}, or use --no-lake to "
          "read only what the servers hold",
          tier::describe(bucket), table_.path, *lake_end(bucket), bucket.end,
          model::lake_repair_advice(table_.path));
    }
    return {};
  }

  Status add_lake() {
    STROM_TRY(check_lake_access(parts_.source(), table_.path));
    auto splits = STROM_TRY(open_lake_snapshot(parts_, *snapshot_, *plan_));
    if (!splits) return {};
    plan_->snapshot = snapshot_->node.latest()->id;
    if (request_.filtered_snapshot.value_or(*plan_->snapshot) != *plan_->snapshot) return lake_past_cut();
    STROM_TRY(check_logs_reach_lake());
    if (lacks_system_columns(*plan_) && !table_.has_primary_key())
      tiered_rows_.emplace(parts_, *plan_, *snapshot_);
    for (Split& split : *splits) {
      const std::string name = STROM_TRY(tier::partition_name(table_, split.partition));
      if (!selection_.wants_partition(name) ||
          (skips_replaced_ && table_.refill.scope.covers(table_.partition_keys, name)))
        continue;
      if (split.bucket_count > 0) partitions_[name].lake_bucket_count = split.bucket_count;
      if (split.bucket >= 0 && !selection_.wants_bucket(split.bucket, split.bucket_count)) continue;
      partitions_[name].splits[split.bucket].push_back(std::move(split));
    }
    return {};
  }

  // Rows are merged bucket by bucket, but the lake may hold an earlier partition of this name.
  Status check_bucket_counts(const std::string& name, const PartitionContent& partition) const {
    if (has_same_buckets(partition)) return {};
    return make_error(
        ErrorCode::kInvalidTable,
        "partition {} of {} has {} bucket{}, but {} in the lake; replace it with INSERT OVERWRITE, or "
        "use --no-lake to read only what the servers hold",
        name, table_.path, partition.bucket_count, partition.bucket_count == 1 ? "" : "s",
        partition.lake_bucket_count);
  }

  // Whether the KV store's count answers the request. Other engines may have changed the rows of the lake,
  // unless it has the mark of the changelog. A filter only prunes, so all rows are right for any.
  bool has_count(const SourceBucket& bucket, const std::vector<Split>& splits) const {
    if (!request_.only_counted || !bucket.rows ||
        table_.options.changelog_image != model::ChangelogImage::kFull)
      return false;
    if (!plan_->snapshot || (splits.empty() && !lake_end(bucket))) return true;
    return bucket.loss_epoch && bucket.loss_epoch->value < 0 &&
           plan_->lake->changelog() == snapshot_->owner &&
           (request_.cut != nullptr || lake_end(bucket) <= bucket.end);
  }

  Status plan_current_rows(PartitionContent& partition) {
    const bool replays = snapshot_ && replays_whole_changelog(request_, *plan_, *snapshot_);
    for (SourceBucket& bucket : partition.buckets) {
      std::vector<Split>& splits = partition.splits[bucket.id.bucket.value];
      std::optional<Offset> tiered = lake_end(bucket);
      // The lake keeps the rows of an earlier partition with this name.
      if (!tiered && !splits.empty()) tiered = Offset(0);
      if (!tiered && parts_.keeps_expired_rows()) tiered = Offset(0);
      Offset* end = set_end(bucket, std::max(bucket.end, tiered.value_or(bucket.end)));
      const bool has_more = has_lake_only_rows() || !lake_end(bucket);
      const bool needs_lake = (!splits.empty() && has_more) || (may_outlive_state() && lake_end(bucket));
      const bool state_suffices = !parts_.keeps_expired_rows() && !needs_lake;
      if (index_ && state_suffices && !partition.splits.contains(-1)) {
        if (bucket.end > Offset(0) || !splits.empty()) indexed_.push_back(bucket);
        splits.clear();
        continue;
      }
      if (state_suffices && !partition.splits.contains(-1) && has_count(bucket, splits)) {
        plan_->steps.push_back(count_step(bucket));
        splits.clear();
        continue;
      }
      if (is_lake_past_cut(bucket)) {
        STROM_TRY(plan_rewind(partition, bucket, state_suffices));
        continue;
      }
      if (replays && tiered && *tiered > bucket.start) {
        bucket.end = std::max(bucket.end, *tiered);
        tiered = bucket.start;
      }
      if (tiered && *tiered >= bucket.end) continue;
      if (!tiered || *tiered < bucket.start) {
        if (needs_lake || (!state_suffices && !splits.empty())) {
          return make_error(
              ErrorCode::kLogOffsetOutOfRange,
              "the changelog of {} of {} has a gap after the lake's rows; run `strom lake sync {}`, "
              "or use --no-lake to read only what the servers hold",
              tier::describe(bucket), table_.path, table_.path);
        }
        if (bucket.end.value > 0) plan_->steps.push_back(state_step(bucket, end));
      } else {
        plan_->steps.push_back(merge_step(bucket, splits, *tiered, end, state_suffices));
      }
      splits.clear();
    }
    for (auto& [bucket, splits] : partition.splits) {
      for (Split& split : splits) plan_->steps.push_back(current_step(std::move(split)));
    }
    return {};
  }

  // Undoing an insert cannot restore a row that only the lake had.
  Status plan_rewind(PartitionContent& partition, const SourceBucket& bucket, bool state_suffices) {
    if (!state_suffices || partition.splits.contains(-1) || bucket.start > bucket.end ||
        table_.options.changelog_image != model::ChangelogImage::kFull)
      return lake_past_cut();
    plan_->steps.push_back(rewind_step(bucket, std::exchange(partition.splits[bucket.id.bucket.value], {}),
                                       lake_end(bucket).value_or(bucket.end)));
    return {};
  }

  // Takes the splits of the partitions that only the lake has, in each bucket that has changes for them.
  void plan_historical_rows() {
    for (const SourceBucket& bucket : historical_.buckets) {
      const Offset tiered = lake_end(bucket).value_or(bucket.start);
      Offset* end = set_end(bucket, std::max(bucket.end, tiered));
      if (tiered >= bucket.end) continue;
      std::vector<Split> splits;
      for (auto& [name, partition] : partitions_) {
        if (partition.bucket_count > 0) continue;
        std::ranges::move(std::exchange(partition.splits[bucket.id.bucket.value], {}),
                          std::back_inserter(splits));
      }
      plan_->steps.push_back(merge_step(bucket, std::move(splits), tiered, end, false));
    }
  }

  // The first wanted offset of each bucket. It is below the bucket's start if the lake may have wanted rows.
  Result<std::map<int32_t, int64_t>> first_offsets(const std::string& name,
                                                   const PartitionContent& partition) const {
    const Position from = request_.from;
    std::vector<Offset> by_time;
    if (from.kind == Position::Kind::kTime && !partition.buckets.empty()) {
      const model::PhysicalTablePath path{table_.path,
                                          table_.is_partitioned() ? std::optional(name) : std::nullopt};
      by_time = STROM_TRY(parts_.source().ask(&client::Admin::offsets, path, from));
    }
    std::map<int32_t, int64_t> firsts;
    for (const SourceBucket& bucket : partition.buckets) {
      int64_t& first = firsts[bucket.id.bucket.value];
      if (from.kind == Position::Kind::kLatest) {
        first = bucket.end.value;
      } else if (from.kind == Position::Kind::kOffset) {
        first = from.value >= 0 ? from.value : std::max<int64_t>(bucket.end.value + from.value, 0);
      } else if (from.kind == Position::Kind::kTime) {
        const Offset found = by_time.at(static_cast<size_t>(bucket.id.bucket.value));
        first = found > bucket.start ? found.value : 0;
      }
    }
    return firsts;
  }

  // nullopt if the servers hold all wanted records of the partition and the scan does not want them all.
  std::optional<LakeRowFilter> lake_row_filter(const PartitionContent& partition,
                                               const std::map<int32_t, int64_t>& firsts) const {
    const Position from = request_.from;
    LakeRowFilter filter{.buckets = request_.buckets};
    if (from.kind == Position::Kind::kEarliest) return filter;
    // The lake may have earlier rows than a log that starts at offset 0: those of a dropped partition.
    const bool has_earlier_rows = has_lake_only_rows() || table_.is_partitioned();
    const bool counts_back = from.kind == Position::Kind::kOffset && from.value < 0;
    const auto on_server = [&](const SourceBucket& bucket) {
      const int64_t first = firsts.at(bucket.id.bucket.value);
      return first >= bucket.start.value && (first > 0 || !has_earlier_rows || counts_back);
    };
    // The log may have rows that were removed from the lake.
    const bool may_skip_lake = !partition.buckets.empty() && !snapshot_->node.removal;
    if (may_skip_lake && std::ranges::all_of(partition.buckets, on_server)) return std::nullopt;
    if (from.kind == Position::Kind::kOffset && from.value == 0) return filter;
    if (from.kind == Position::Kind::kTime) {
      filter.first_timestamp = from.value;
    } else if (from.value >= 0) {
      filter.first_offset = from.value;
    } else if (partition.buckets.empty()) {
      return std::nullopt;  // only the servers know where a bucket ends
    } else {
      filter.first_offset_by_bucket = firsts;
    }
    return filter;
  }

  // Returns whether the log replaces a lake table that lacks a column which the scan or the filter needs.
  Result<bool> reads_log_instead(const std::string& name, const PartitionContent& partition,
                                 const LakeRowFilter& filter) {
    if (!tiered_rows_ || (filter.keeps_all_rows() && !returns_missing_column(request_, *plan_))) return false;
    if (STROM_TRY(tiered_rows_->are_in_log(name, partition.buckets))) return true;
    if (!tiered_rows_->need_no_lake()) return false;
    const auto has_expired = [this](const SourceBucket& bucket) {
      return bucket.start.value > request_.first_offset;
    };
    if (!partition.splits.empty() && (std::ranges::any_of(partition.buckets, has_expired) ||
                                      STROM_TRY(tiered_rows_->include_others(name, partition.buckets))))
      plan_->omits_older_rows = true;
    return true;
  }

  // Returns the steps of the partition's splits by bucket.
  Result<std::map<int32_t, std::vector<PlanStep>>> lake_steps(PartitionContent& partition,
                                                              const LakeRowFilter& filter) const {
    std::map<int32_t, std::vector<PlanStep>> by_bucket;
    for (auto& [bucket, splits] : partition.splits) {
      if (request_.ordered) splits = columnar::in_offset_order(std::move(splits));
    }
    if (tiered_rows_ && returns_missing_column(request_, *plan_) && filter.keeps_all_rows()) {
      for (auto& [bucket, made] :
           STROM_TRY(tiered_rows_->with_log_positions(partition.splits, partition.buckets)))
        by_bucket[bucket].push_back({[parts = std::move(made)](const ScanParts&) { return parts; }});
      return by_bucket;
    }
    for (auto& [bucket, splits] : partition.splits) {
      for (Split& split : splits) by_bucket[bucket].push_back(split_step(std::move(split), filter));
    }
    return by_bucket;
  }

  Status plan_log(const std::string& name, PartitionContent& partition) {
    const std::map<int32_t, int64_t> firsts = STROM_TRY(first_offsets(name, partition));
    auto filter = plan_->snapshot ? lake_row_filter(partition, firsts) : std::nullopt;
    for (const SourceBucket& bucket : partition.buckets) {
      if (filter && is_lake_past_cut(bucket))
        filter->end_offset_by_bucket[bucket.id.bucket.value] = bucket.end.value;
    }
    if (filter && STROM_TRY(reads_log_instead(name, partition, *filter))) filter.reset();
    // The offsets of rows from an earlier partition of this name say nothing about the cut.
    if (filter && !filter->end_offset_by_bucket.empty() && (tiered_rows_ || has_lake_only_rows()))
      return lake_past_cut();
    const bool absolute = request_.from.kind == Position::Kind::kOffset && request_.from.value >= 0;
    std::map<int32_t, std::vector<PlanStep>> by_bucket;
    if (filter) by_bucket = STROM_TRY(lake_steps(partition, *filter));
    for (const SourceBucket& bucket : partition.buckets) {
      const std::optional<Offset> tiered = filter ? lake_end(bucket) : std::nullopt;
      const Offset first(firsts.at(bucket.id.bucket.value));
      const Offset from = std::max(first, tiered.value_or(absolute ? first : bucket.start));
      if (tiered && from < bucket.start) {
        return make_error(ErrorCode::kLogOffsetOutOfRange,
                          "offsets {} to {} of bucket {} of {} are neither in the lake nor in the log; use "
                          "--no-lake to read only what the servers hold",
                          from, bucket.start.value - 1, bucket.id, table_.path);
      }
      add_log(by_bucket[bucket.id.bucket.value], bucket, from);
    }
    add_in_order(std::move(by_bucket));
    return {};
  }

  // What it had before is read from the lake, in the original partitions.
  Status plan_historical_log() {
    const auto firsts = STROM_TRY(first_offsets(std::string(model::kHistoricalPartition), historical_));
    for (const SourceBucket& bucket : historical_.buckets) {
      const Offset first(firsts.at(bucket.id.bucket.value));
      add_log(plan_->steps, bucket, std::max(first, lake_end(bucket).value_or(bucket.start)));
    }
    return {};
  }

  Offset* set_end(const SourceBucket& bucket, Offset end) {
    Offset& stored = plan_->ends[bucket.id] = end;
    return tracks_ends_ ? &stored : nullptr;
  }

  void add_log(std::vector<PlanStep>& to, const SourceBucket& bucket, Offset from) {
    set_end(bucket, std::max(from, bucket.end));
    if (from < bucket.end) to.push_back(log_step(bucket, from));
  }

  void add_in_order(std::map<int32_t, std::vector<PlanStep>> by_bucket) {
    const bool mixed = by_bucket.contains(-1);
    std::vector<PlanStep> all;
    for (auto& [bucket, steps] : by_bucket) {
      if (request_.ordered && !steps.empty()) {
        all.push_back(chained_step(std::move(steps)));
      } else {
        std::ranges::move(steps, std::back_inserter(all));
      }
    }
    if (request_.ordered && mixed) all = {chained_step(all)};
    std::ranges::move(all, std::back_inserter(plan_->steps));
  }

  const ScanParts& parts_;
  const ScanRequest& request_;
  const model::TableInfo& table_;
  const bool tracks_ends_;
  Selection selection_{request_};
  std::shared_ptr<ScanPlan> plan_ = std::make_shared<ScanPlan>();
  std::optional<model::LakeRecord> snapshot_;
  bool skips_replaced_ = false;  // The lake still has the old rows of the refill's scope.
  std::map<std::string, PartitionContent> partitions_;  // by name; "" for an unpartitioned table
  std::optional<TieredRowSource> tiered_rows_;          // of a log table whose lake lacks the system columns
  PartitionContent historical_;
  std::optional<IndexMatch> index_;
  std::vector<SourceBucket> indexed_;  // the buckets that are read through it
};

}  // namespace

Result<std::shared_ptr<ScanPlan>> plan_scan(const ScanParts& parts) {
  return with_parts(Planner(parts, true).plan(), parts);
}

Result<std::shared_ptr<ScanPlan>> plan_steps(const ScanParts& parts) { return Planner(parts, false).plan(); }

bool may_use_index(const ScanParts& parts) { return Planner(parts, false).may_use_index(); }

bool filter_names_keys(const ScanParts& parts) { return Planner(parts, false).names_keys(); }

Result<std::shared_ptr<ScanPlan>> plan_continuation(const ScanParts& parts, const ScanPlan& previous) {
  return with_parts(Planner(parts, true).plan_after(previous), parts);
}

}  // namespace strom::scan
