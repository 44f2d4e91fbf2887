#include "scan/refill_view.h"

#include <algorithm>

#include "client/retry.h"
#include "scan/cut.h"
#include "text/time_text.h"

namespace strom::scan {

using model::Refill;

namespace {

constexpr Millis kRefillPoll{50};

// Subscribers see a refill in progress, and the lake alone changes in one commit.
bool ignores_refills(const ScanRequest& request) {
  return request.lake_only || request.lake_snapshot || (request.changelog && request.table.has_primary_key());
}

// A successor has other offsets and times, and an undo has no successor.
bool must_wait(const ScanParts& parts, const Refill& refill) {
  const ScanRequest& request = parts.request();
  if (!refill.is_active() || refill.step == Refill::Step::kLost) return false;
  if (request.as_of_ms) return true;
  // The successor of a lake table has no row TTL.
  if (hides_expired_rows(request.table) && refill.lake != Refill::LakeStep::kNone && refill.is_filling())
    return true;
  if (refill.step != Refill::Step::kFilled)
    return refill.undoes || request.resumable || request.from.kind != client::Position::Kind::kEarliest;
  if (!request.table.options.lake_enabled || !parts.source().use_lake) return false;
  // The changelog has no delete for an expired row.
  return refill.lake == Refill::LakeStep::kRestore || parts.keeps_expired_rows();
}

// The result shares the inner scan, which must outlive its parts and their streams.
Part with_owner(std::shared_ptr<const ScanParts> owner, Part part) {
  return [owner = std::move(owner), part = std::move(part)]() -> Result<columnar::BatchStream> {
    struct Owned {
      std::shared_ptr<const ScanParts> owner;
      columnar::BatchStream rows;
    };
    return columnar::BatchStream(
        [owned = Owned{owner, STROM_TRY(part())}]() mutable { return owned.rows(); });
  };
}

Result<std::unique_ptr<ScanParts>> successor_parts(const ScanParts& outer,
                                                   const model::TableInfo& successor) {
  ScanRequest request = outer.request();
  request.table = successor;
  request.cut = nullptr;
  request.short_index.clear();
  request.filtered_snapshot.reset();
  return ScanParts::make(outer.source(), std::move(request), nullptr);
}

}  // namespace

bool skips_refilled_buckets(const ScanRequest& request) {
  const Refill& refill = request.table.refill;
  return refill.is_filling() && refill.step != Refill::Step::kFilled && !ignores_refills(request);
}

bool has_replaced_rows(const model::TableInfo& table, const model::LakeRecord& snapshot) {
  const Refill& refill = table.refill;
  return refill.is_active() && snapshot.node.refilled < refill.count;
}

Error refilled_since(const ScanParts& parts) {
  const ScanRequest& request = parts.request();
  if (request.cut != nullptr) return request.cut->lose(request.table.path, "its rows were replaced since");
  return make_error(ErrorCode::kLogOffsetOutOfRange,
                    "the rows of {} were replaced during the scan; run it again", request.table.path);
}

Status check_time_is_outside_refills(const ScanParts& parts) {
  const ScanRequest& request = parts.request();
  if (!request.as_of_ms || ignores_refills(request)) return {};
  const model::Timestamp time(*request.as_of_ms);
  for (const auto& [from, to] : request.table.refill.periods) {
    if (time < from || time >= to) continue;
    return make_error(ErrorCode::kInvalidTimestamp,
                      "the rows of {} were being replaced at that time; choose one before {} or from {} on",
                      request.table.path, text::timestamp_text({from.value, 0}, "Z"),
                      text::timestamp_text({to.value, 0}, "Z"));
  }
  return {};
}

Status fix_refill_time(const ScanParts& parts) {
  const ScanRequest& request = parts.request();
  if (request.cut == nullptr) return {};
  const int64_t time = request.table.refill.time.value;
  const int64_t fixed = request.cut->fix(Cut::Fact::kRefillTime, request.table.path.to_string(),
                                         std::min(time, request.cut->past_ms().value_or(time)));
  return time > fixed ? refilled_since(parts) : Status();
}

Status await_refill(const Source& source, const model::TableInfo& table,
                    const std::function<bool(const Refill&)>& is_busy,
                    const std::function<Status()>& keep_going) {
  const Clock& clock = source.runtime.clock();
  const int64_t limit_ns = clock.monotonic_ns() + async::Duration(source.timeout).count();
  for (Refill refill = table.refill; refill.step == Refill::Step::kLost || is_busy(refill);) {
    if (refill.step == Refill::Step::kLost) return model::lost_refill_error(table.path);
    STROM_TRY(keep_going());
    if (clock.monotonic_ns() >= limit_ns) {
      return make_error(
          ErrorCode::kRequestTimeOut,
          "timed out waiting for the servers to replace the rows of {0}; retry when `strom table undo {0} "
          "--list` no longer shows replacement {1} as running",
          table.path, refill.id);
    }
    source.ask(
        [&](client::Admin&, async::Deadline until) { return source.connection.pause(kRefillPoll, until); });
    refill = STROM_TRY(source.ask(&client::Admin::table, table.path)).refill;
  }
  return {};
}

Status await_readable_refill(const ScanParts& parts) {
  const ScanRequest& request = parts.request();
  const Refill& refill = request.table.refill;
  if (ignores_refills(request) || (refill.step != Refill::Step::kLost && !must_wait(parts, refill)))
    return {};
  STROM_TRY(await_refill(
      parts.source(), request.table, [&](const Refill& now) { return must_wait(parts, now); },
      [&] { return parts.check_running(); }));
  return refilled_since(parts);
}

Status check_not_refilled(const ScanParts& parts, const std::vector<tier::SourceBucket>& buckets) {
  const model::TableInfo& table = parts.request().table;
  if (ignores_refills(parts.request())) return {};
  const auto is_later = [&](const tier::SourceBucket& bucket) { return bucket.refills > table.refill.count; };
  if (std::ranges::any_of(buckets, is_later)) return refilled_since(parts);
  // A leader hears of a decision before its rows change. A list of partitions may change earlier.
  const auto has_told = [](const tier::SourceBucket& bucket) { return bucket.refills.has_value(); };
  if (!table.is_partitioned() && !buckets.empty() && std::ranges::all_of(buckets, has_told)) return {};
  const model::TableInfo now = STROM_TRY(parts.source().ask(&client::Admin::table, table.path));
  return now.table_id != table.table_id || now.refill.count > table.refill.count ? refilled_since(parts)
                                                                                 : Status();
}

Status check_stores_not_refilled(const ScanParts& parts, const std::vector<tier::SourceBucket>& buckets) {
  const ScanRequest& request = parts.request();
  if (request.cut != nullptr && request.table.options.changelog_image == model::ChangelogImage::kFull)
    return {};
  if (model::successor_number(request.table.path.table)) return {};
  const auto again = parts.reader().list_again(buckets);
  if (again.code() == ErrorCode::kPartitionNotExists) STROM_TRY(check_not_refilled(parts, {}));
  // A drop takes nothing from what was read.
  if (!again.ok())
    return client::may_pass(again.code()) && again.code() != ErrorCode::kPartitionNotExists
               ? Status(again.error())
               : Status();
  const std::vector<tier::SourceBucket>& listed = *again;
  const auto is_later = [&](const tier::SourceBucket& bucket) {
    return bucket.refills > request.table.refill.count;
  };
  return std::ranges::any_of(listed, is_later) ? refilled_since(parts) : Status();
}

Result<std::vector<PlanStep>> successor_steps(const ScanParts& parts) {
  const model::TableInfo& table = parts.request().table;
  if (parts.source().warn) {
    parts.source().warn(
        fmt::format("the rows of {} are being replaced, so the result lacks what other clients have "
                    "written to them meanwhile",
                    table.path));
  }
  if (!table.refill.successor) return std::vector<PlanStep>();
  const auto found =
      parts.source().ask(&client::Admin::table, model::successor_path(table.path, table.refill.id.value));
  if (found.code() == ErrorCode::kTableNotExist) return refilled_since(parts);
  const auto successor = std::make_shared<const model::TableInfo>(STROM_TRY(Result(found)));
  const auto inner = STROM_TRY(successor_parts(parts, *successor));
  std::vector<PlanStep> steps = std::move(STROM_TRY(plan_steps(*inner))->steps);
  const auto listed = STROM_TRY(inner->reader().buckets());
  int64_t records = 0;
  for (const tier::SourceBucket& bucket : listed) records += bucket.end.value;
  if (records != table.refill.successor_records)
    return make_error(ErrorCode::kInvalidTable,
                      "the servers have lost some of the new rows of {}; retry when its old rows are back",
                      table.path);
  for (PlanStep& step : steps) {
    const auto parts_of = [successor, inner_parts = std::move(step.parts)](const ScanParts& outer) {
      auto made = successor_parts(outer, *successor);
      if (!made.ok())
        return std::vector<Part>{[error = made.error()]() -> Result<columnar::BatchStream> { return error; }};
      const std::shared_ptr<const ScanParts> owner = *std::move(made);
      std::vector<Part> all = inner_parts(*owner);
      for (Part& part : all) part = with_owner(owner, std::move(part));
      return all;
    };
    step = {.parts = parts_of, .estimated_rows = step.estimated_rows, .reads_lake = false};
  }
  return steps;
}

}  // namespace strom::scan
