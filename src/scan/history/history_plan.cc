#include "scan/history/history_plan.h"

#include <algorithm>
#include <utility>

#include "client/replacements.h"
#include "scan/history/lake_alone.h"
#include "scan/history/log_range.h"
#include "scan/history/rows_as_of.h"
#include "scan/history/selection.h"
#include "scan/refill_view.h"

namespace strom::scan {

namespace {

using PositionKind = client::Position::Kind;

// The years 1 to 9999, which keeps arithmetic on times from overflowing.
constexpr int64_t kFirstTravelMs = -62'135'596'800'000;
constexpr int64_t kLastTravelMs = 253'402'300'799'999;

constexpr Millis kKeptPartitionsTimeout{3000};  // Time travel also works without a coordinator.

bool reads_lake_alone(const ScanRequest& request) { return request.lake_only || request.lake_snapshot; }
bool reads_records(const ScanRequest& request) {
  return request.changelog || !request.table.has_primary_key();
}

// Only a table that was created before these names were reserved can have such a column.
bool shadows_system_column(const model::TableInfo& table) {
  return table.schema.find(columnar::kTimestampColumn) != nullptr ||
         table.schema.find(columnar::kOffsetColumn) != nullptr ||
         table.schema.find(columnar::kChangeColumn) != nullptr;
}

// Returns an empty string for a valid request.
std::string_view history_conflict(const ScanRequest& request, const Source& source) {
  if (request.resumable) return "a scan of the past cannot follow the log";
  if (reads_lake_alone(request)) {
    if (request.as_of_ms) return "the lake alone can be read by snapshot ID, but not as of a time";
    if (!source.use_lake) return "--no-lake excludes the lake's snapshots";
    if (request.changelog && request.table.has_primary_key()) return "a lake snapshot has no changelog";
    if (request.from.kind != PositionKind::kEarliest) return "a lake snapshot has no start position";
    return {};
  }
  if (request.from.kind != PositionKind::kEarliest && request.from.kind != PositionKind::kTime)
    return "a scan up to a time can start only at a time, not at an offset";
  if (shadows_system_column(request.table)) return "it has a column with the name of a stream column";
  const int64_t time_ms = request.as_of_ms.value_or(0);
  if (time_ms < kFirstTravelMs || time_ms > kLastTravelMs) return "expected a time in the years 1 to 9999";
  return {};
}

// A kept partition is closed, so no scan can read what it had at an earlier time.
Status check_needs_no_kept_partition(const ScanParts& parts) {
  const ScanRequest& request = parts.request();
  const Source& source = parts.source();
  if (!request.as_of_ms || request.changelog || !request.table.is_partitioned()) return {};
  const auto warn = [&](const std::string& text) {
    if (source.warn) source.warn(text);
  };
  const auto listed = source.ask([&](client::Admin&, async::Deadline) {
    const auto until =
        async::Deadline::after(source.connection.loop(), std::min(source.timeout, kKeptPartitionsTimeout));
    return client::list_replacements(source.connection, request.table.path, until);
  });
  if (!listed.ok() && listed.code() != ErrorCode::kUnsupportedVersion)
    warn(fmt::format(
        "the result lacks any partition of {} that has been dropped since that time; failed to list them: {}",
        request.table.path, listed.error().message));
  if (!listed.ok()) return {};
  const Selection selection(request);
  const auto is_wanted = [&](const std::string& name) { return selection.wants_partition(name); };
  bool follows_undo = false;
  for (const client::Replacement& kept : *listed) {
    if (kept.time.value <= *request.as_of_ms) continue;
    const auto name = std::ranges::find_if(kept.removed_partitions, is_wanted);
    if (name == kept.removed_partitions.end()) {
      follows_undo =
          follows_undo ||
          (kept.undoes && (kept.is_refill() || std::ranges::any_of(kept.added_partitions, is_wanted)));
      continue;
    }
    if (kept.is_refill() || (!request.table.options.lake_enabled && kept.rows != 0)) {
      return make_error(
          ErrorCode::kInvalidTimestamp,
          "partition {1} of {0} has been {2} since that time; {3}see `strom table undo {0} --list`",
          request.table.path, *name, kept.is_refill() ? "overwritten" : "dropped",
          request.table.options.lake_enabled ? "" : "exclude it with a condition, or ");
    }
    // A drop leaves the lake alone, and tiers a primary-key partition first.
    if (kept.rows != 0 && !request.table.has_primary_key())
      warn(
          fmt::format("partition {} of {} has been dropped since that time, and the result lacks any of its "
                      "rows that were not tiered",
                      *name, request.table.path));
  }
  if (follows_undo)
    warn(
        fmt::format("an undo has brought back partitions of {} since that time, and the result has them as "
                    "if they had never been removed",
                    request.table.path));
  const model::Refill& refill = request.table.refill;
  const model::Timestamp time(*request.as_of_ms);
  const auto made =
      std::ranges::count_if(refill.periods, [&](const auto& period) { return period.first > time; });
  const auto kept =
      std::ranges::count_if(*listed, [&](const auto& one) { return one.is_refill() && one.time > time; });
  if (time < refill.swapped && (kept < made || std::cmp_equal(made, model::kMaxRefillPeriods)))
    warn(
        fmt::format("partitions of {} have been overwritten since that time, so the result may not have the "
                    "rows that they had then",
                    request.table.path));
  return {};
}

}  // namespace

bool reads_history(const ScanRequest& request) {
  if (request.as_of_ms || reads_lake_alone(request)) return true;
  // The range only prunes, so the other planner is correct too.
  return request.timestamps != TimeRange() && reads_records(request) && !request.resumable &&
         !request.table.refill.is_active() && request.from.kind == PositionKind::kEarliest &&
         !shadows_system_column(request.table);
}

Result<std::shared_ptr<ScanPlan>> plan_history(const ScanParts& parts) {
  const ScanRequest& request = parts.request();
  if (const std::string_view conflict = history_conflict(request, parts.source()); !conflict.empty())
    return make_error(ErrorCode::kInvalidConfig, "cannot read {}: {}", request.table.path, conflict);
  if (reads_lake_alone(request)) return plan_lake_alone(parts);
  STROM_TRY(await_readable_refill(parts));
  STROM_TRY(check_needs_no_kept_partition(parts));
  STROM_TRY(check_time_is_outside_refills(parts));
  auto plan = STROM_TRY(reads_records(request) ? plan_log_range(parts) : plan_rows_as_of(parts));
  // Its buckets may have been listed more than once.
  if (request.as_of_ms) STROM_TRY(check_not_refilled(parts, {}));
  return plan;
}

}  // namespace strom::scan
