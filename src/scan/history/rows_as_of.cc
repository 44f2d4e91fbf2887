#include "scan/history/rows_as_of.h"

#include <algorithm>

#include "scan/history/lake_bases.h"
#include "scan/history/replay.h"
#include "scan/lake_access.h"
#include "scan/lake_snapshot.h"
#include "scan/missing_columns.h"
#include "tier/bucket_plan.h"

namespace strom::scan {

using columnar::Split;
using model::Offset;
using tier::SourceBucket;

namespace {

// A route, or why there is none.
struct RouteChoice {
  std::optional<Route> route = std::nullopt;
  std::string obstacle = {};
  bool ignores_lake = false;  // The lake may have had further rows, from an earlier partition of that name.

  void offer(const Route& other) {
    if (!route || other.records() < route->records()) route = other;
  }
};

class AsOfPlanner {
 public:
  AsOfPlanner(const ScanParts& parts, int64_t time_ms)
      : parts_(parts),
        table_(parts.request().table),
        time_ms_(time_ms),
        selection_(parts.request()),
        timeline_(parts, selection_) {
    if (const auto ttl = table_.options.kv_ttl; ttl && !parts.keeps_expired_rows()) ttl_ms_ = ttl->count();
  }

  Result<std::shared_ptr<ScanPlan>> plan() {
    STROM_TRY(check_ttl_column());
    STROM_TRY(timeline_.load({time_ms_, std::max<int64_t>(time_ms_, 0) - ttl_ms_}));
    STROM_TRY(open_lake());
    STROM_TRY(timeline_.require(time_ms_, STROM_TRY(checks())));
    scan_ = STROM_TRY(make_replay_scan(parts_));
    if (history_) {
      for (const auto& [name, buckets] : *STROM_TRY(history_->splits(std::nullopt, true))) {
        if (timeline_.partitions().contains(name)) continue;
        for (const auto& [bucket, splits] : buckets)
          std::ranges::copy(splits, std::back_inserter(dropped_[bucket]));
      }
    }
    for (const auto& [name, buckets] : timeline_.partitions()) {
      for (const SourceBucket& bucket : buckets) STROM_TRY(add_bucket(bucket));
    }
    for (auto& [bucket, splits] : dropped_) {
      for (const Split& split : splits)
        std::ranges::move(parts_.divided_split(split), std::back_inserter(plan_->parts));
    }
    return plan_;
  }

 private:
  Status check_ttl_column() const {
    const std::optional<std::string>& name = table_.options.kv_ttl_time_column;
    const model::Column* column = name && ttl_ms_ > 0 ? table_.schema.find(*name) : nullptr;
    if (column == nullptr || column->type.root != model::TypeRoot::kTimestamp) return {};
    return make_error(ErrorCode::kInvalidTable,
                      "time travel is not supported on {}: its rows expire by the TIMESTAMP column {}, in a "
                      "time zone that only the servers know; read its changelog instead",
                      table_.path, column->name);
  }

  Status open_lake() {
    const model::LakeRecord* record = timeline_.registration();
    if (record == nullptr) return {};
    STROM_TRY(check_lake_access(parts_.source(), table_.path));
    STROM_TRY(timeline_.check_logs_reach_lake());
    if (!STROM_TRY(open_lake_snapshot(parts_, *record, *plan_))) {
      timeline_.forget_lake();
      return {};
    }
    plan_->snapshot = record->node.latest()->id;
    history_ = std::make_unique<LakeHistory>(parts_, selection_, *plan_->lake, *record);
    bases_ = std::make_unique<LakeBases>(parts_, timeline_, *history_);
    return {};
  }

  Result<std::vector<TimeCheck>> checks() {
    std::vector<TimeCheck> all;
    const PartitionSplits none;
    const PartitionSplits* in_lake = history_ ? STROM_TRY(history_->splits(std::nullopt, false)) : &none;
    for (const auto& [name, splits] : *in_lake) {
      const auto on_servers = timeline_.partitions().find(name);
      if (on_servers != timeline_.partitions().end()) {
        STROM_TRY(check_bucket_count(on_servers->second, splits));
      } else if (all.empty()) {
        all.emplace_back([this, partition = name](int64_t time_ms) -> Result<std::string> {
          if (time_ms >= STROM_TRY(bases_->settled_since())) return std::string();
          return fmt::format("partition {} was dropped with its changelog (a condition can exclude it)",
                             partition);
        });
      }
    }
    if (const model::LakeRecord* record = timeline_.registration())
      all.emplace_back(
          [record](int64_t time_ms) -> Result<std::string> { return removal_since(record->node, time_ms); });
    for (const auto& [name, buckets] : timeline_.partitions()) {
      for (const SourceBucket& bucket : buckets) {
        all.emplace_back([this, &bucket](int64_t time_ms) -> Result<std::string> {
          const RouteChoice choice = STROM_TRY(choose(bucket, time_ms, false));
          return choice.route ? std::string() : choice.obstacle;
        });
      }
    }
    return all;
  }

  // Rows are merged bucket by bucket, but the lake may hold an earlier partition of this name.
  Status check_bucket_count(const std::vector<SourceBucket>& buckets, const BucketSplits& splits) const {
    const int32_t in_lake = splits.begin()->second.front().bucket_count;
    if (buckets.empty() || in_lake == 0 || in_lake == buckets.front().bucket_count) return {};
    return make_error(
        ErrorCode::kInvalidTable,
        "partition {} of {} has another bucket count in the lake ({}) than on the servers ({}); "
        "replace it with INSERT OVERWRITE, or use --no-lake to read only what the servers hold",
        buckets.front().partition.value_or(""), table_.path, in_lake, buckets.front().bucket_count);
  }

  // Expiry logs nothing, so the rows that were alive can only come from the changes that wrote them.
  Result<RouteChoice> choose_with_ttl(const SourceBucket& bucket, int64_t time_ms, Offset cut) {
    const int64_t expired_ms = table_.options.kv_ttl_time_column ? -1 : time_ms - ttl_ms_;
    if (!STROM_TRY(timeline_.retains_all_after(bucket, expired_ms))) {
      return RouteChoice{.obstacle =
                             fmt::format("rows have a TTL, and the changelog of {} starts at offset {}",
                                         tier::describe(bucket), bucket.start)};
    }
    const Offset from = std::min(STROM_TRY(timeline_.cut(bucket, expired_ms)), cut);
    return RouteChoice{Route{Route::Base::kEmpty, from, cut, cut}};
  }

  // Without `nearest`, any route will do.
  Result<RouteChoice> choose(const SourceBucket& bucket, int64_t time_ms, bool nearest) {
    if (!STROM_TRY(timeline_.retains_all_after(bucket, time_ms))) {
      return RouteChoice{.obstacle = fmt::format("the changelog of {} has expired up to offset {}",
                                                 tier::describe(bucket), bucket.start)};
    }
    const Offset cut = STROM_TRY(timeline_.cut(bucket, time_ms));
    if (ttl_ms_ > 0) return choose_with_ttl(bucket, time_ms, cut);
    const bool late_rows = bucket.is_historical();
    Inheritance inherited = Inheritance::kNone;
    if (bases_ && !late_rows) inherited = STROM_TRY(bases_->inheritance(bucket));
    RouteChoice choice{.obstacle = why_irreversible(bucket, inherited)};
    if (inherited == Inheritance::kSome && time_ms < STROM_TRY(bases_->settled_since())) return choice;
    const bool reversible = choice.obstacle.empty();
    // The changelog alone does not explain the rows of such a bucket.
    const bool logs_removed_rows = bases_ && table_.options.kv_ttl && timeline_.registration()->node.removal;
    const bool needs_lake = inherited != Inheritance::kNone || (late_rows && bases_) || logs_removed_rows;
    std::optional<Offset> tiered = timeline_.lake_end(bucket);
    if (!tiered && needs_lake) tiered = Offset(0);
    if (tiered && *tiered >= bucket.start && (*tiered <= cut || reversible))
      choice.offer({Route::Base::kLake, std::min(*tiered, cut), cut, std::max(*tiered, cut)});
    const bool has_lake_route = choice.route.has_value();
    const bool may_inherit =
        has_lake_route && model::has_lake_only_rows(timeline_.registration()->node, table_.is_partitioned());
    if (bucket.start.value == 0 && !needs_lake && !may_inherit)
      choice.offer({Route::Base::kEmpty, Offset(0), cut, cut});
    const bool has_state = !has_lake_route && !needs_lake && !late_rows && !table_.options.kv_ttl;
    if (has_state && (reversible || (cut == bucket.end && !choice.route)))
      choice.offer({Route::Base::kState, cut, cut, bucket.end});
    if (bases_ && !late_rows && (nearest || !choice.route)) {
      const int64_t records = choice.route ? choice.route->records() : INT64_MAX;
      if (const auto route = STROM_TRY(bases_->nearer_route(bucket, time_ms, records, reversible)))
        choice.offer(*route);
    }
    // Without commit times, the lake cannot show that it has nothing from an earlier partition.
    if (!choice.route && inherited == Inheritance::kUnknown && lacks_system_columns(*plan_) &&
        bucket.start.value == 0 && !logs_removed_rows) {
      choice.offer({Route::Base::kEmpty, Offset(0), cut, cut});
      choice.ignores_lake = true;
    }
    if (choice.obstacle.empty()) choice.obstacle = fmt::format("{} has a gap", tier::describe(bucket));
    return choice;
  }

  // Returns an empty string if the changelog has the row that each change replaced.
  std::string why_irreversible(const SourceBucket& bucket, Inheritance inherited) const {
    if (inherited != Inheritance::kNone) {
      return fmt::format("the lake {} rows of {} from a dropped partition or table of the same name",
                         inherited == Inheritance::kSome ? "has" : "may have had", tier::describe(bucket));
    }
    const bool has_images = table_.options.changelog_image == model::ChangelogImage::kFull;
    if (has_images && !table_.options.kv_ttl) return {};
    return fmt::format("the changelog of {} starts at offset {}, and cannot be undone {}",
                       tier::describe(bucket), bucket.start,
                       has_images ? "under a row TTL" : "with table.changelog.image=WAL");
  }

  Status add_bucket(const SourceBucket& bucket) {
    const RouteChoice choice = STROM_TRY(choose(bucket, time_ms_, true));
    // Only a snapshot that expired since the checks can take a route away.
    if (!choice.route) return Error{ErrorCode::kLakeSnapshotNotExist, choice.obstacle};
    const Route& route = *choice.route;
    if (choice.ignores_lake) plan_->omits_older_rows = true;
    Replay replay{bucket, time_ms_, route.from, route.cut, route.to, route.base == Route::Base::kState};
    if (ttl_ms_ > 0) replay.expired_before_ms = time_ms_ - ttl_ms_ + 1;
    if (route.base == Route::Base::kLake && bucket.is_historical()) {
      replay.splits = std::exchange(dropped_[bucket.id.bucket.value], {});
    } else if (route.base == Route::Base::kLake) {
      replay.splits = splits_of(*STROM_TRY(history_->splits(route.snapshot, true)),
                                bucket.partition.value_or(""), bucket.id.bucket.value);
      if (replays_whole_changelog(parts_.request(), *plan_, *timeline_.registration()))
        replay.from = std::min(replay.from, bucket.start);
    }
    if (replay.from_state || !replay.splits.empty() || route.records() > 0)
      plan_->parts.push_back(replay_part(scan_, std::move(replay)));
    return {};
  }

  const ScanParts& parts_;
  const model::TableInfo& table_;
  const int64_t time_ms_;
  int64_t ttl_ms_ = 0;  // 0 if the scan returns rows of any age
  std::shared_ptr<ScanPlan> plan_ = std::make_shared<ScanPlan>();
  Selection selection_;
  Timeline timeline_;
  std::unique_ptr<LakeHistory> history_;  // null without a lake snapshot
  std::unique_ptr<LakeBases> bases_;      // null without a lake snapshot
  std::shared_ptr<const WideScan> scan_;
  BucketSplits dropped_;  // of the partitions that only the lake has
};

}  // namespace

Result<std::shared_ptr<ScanPlan>> plan_rows_as_of(const ScanParts& parts) {
  const std::optional<int64_t> time_ms = parts.request().as_of_ms;
  STROM_CHECK(time_ms.has_value(), "the request has no time");
  return AsOfPlanner(parts, time_ms.value_or(0)).plan();
}

}  // namespace strom::scan
