#include "sql/write/protected_write.h"

#include "admin/replacement_notices.h"
#include "client/retry.h"
#include "sql/query_errors.h"

namespace strom::sql {

using async::Deadline;
using async::Task;
using client::RefillReport;

namespace {

constexpr async::Duration kLeaveTimeout = std::chrono::seconds(10);

template <class T>
Task<Status> keep_result(Task<Result<T>> task, T* result) {
  *result = STROM_CO_TRY(co_await std::move(task));
  co_return Status();
}

}  // namespace

ProtectedWrite::ProtectedWrite(const WriteControl& control, const model::TableInfo& table,
                               model::PartitionSpec partitions, bool with_rows)
    : control_(control),
      table_(table),
      refill_(control.source.connection, table, std::move(partitions), with_rows) {}

ProtectedWrite::ProtectedWrite(const WriteControl& control, const model::TableInfo& table,
                               model::TableDescriptor successor)
    : control_(control),
      table_(table),
      refill_(control.source.connection, table, std::move(successor)),
      is_switch_(true) {}

Status ProtectedWrite::end(const Status& filled) {
  STROM_TRY(conclude(filled.ok() ? finish() : filled.error()));
  return {};
}

Result<bool> ProtectedWrite::begin() {
  STROM_TRY(control_.check_running());
  STROM_TRY(control_.run([this](Deadline until) { return keep_result(refill_.begin(until), &obstacle_); }));
  return obstacle_.empty();
}

void ProtectedWrite::warn_of_obstacle(std::string_view consequence) const {
  if (!control_.source.warn) return;
  control_.source.warn(fmt::format("the statement is not atomic{} for table {}, because {}{}",
                                   is_switch_ ? "" : " and cannot be undone", table_.path, obstacle_,
                                   consequence));
}

Result<int64_t> ProtectedWrite::fill_successor(StagedWrite& write, const WritePlan& plan) {
  const auto successor = control_.source.ask(&client::Admin::table, refill_.successor());
  if (!successor.ok()) return write_failure(successor.error());
  // No row counts as written before the decision.
  const WriteControl uncounted{control_.source, control_.cancelled};
  WritePlan own = plan;
  own.table = *successor;
  TableWriter writer(uncounted, own);
  STROM_TRY(writer.open());
  const WriteOutcome outcome = write.send(writer, *successor);
  if (!outcome.status.ok()) return outcome.cause.error();
  return outcome.rows;
}

Result<RefillReport> ProtectedWrite::finish() {
  RefillReport report;
  STROM_TRY(control_.check_running());
  has_asked_to_decide_ = true;
  STROM_TRY(control_.run([&](Deadline until) {
    return keep_result(refill_.finish(control_.source.timeout, until.stop), &report);
  }));
  return report;
}

Result<RefillReport> ProtectedWrite::conclude(Result<RefillReport> finished) {
  const scan::Source& source = control_.source;
  async::EventLoop& loop = source.connection.loop();
  Result<RefillReport> left =
      async::run_blocking(loop, [&] { return refill_.leave(Deadline::after(loop, kLeaveTimeout)); });
  if (left.ok() && left->step >= RefillReport::Step::kFilled) {
    if (is_switch_ && !left->record)
      left->record = {.path = table_.path,
                      .kind = std::string(model::kSwitchKind),
                      .obstacle = "strom.drop.keep-time is 0"};
    if (source.warn && left->record) source.warn(admin::replacement_notice(*left->record));
    if (source.warn && left->step == RefillReport::Step::kFilled)
      source.warn(admin::pending_lake_notice(table_.path, left->error));
    if (source.warn && !left->warning.empty()) source.warn(left->warning);
    return left;
  }
  if (finished.ok() && left.ok() && left->step == RefillReport::Step::kBuilding) return finished;
  if (finished.ok()) finished = Error{kQueryFailed, finished->obstacle};
  const Error& error = finished.error();
  if (!has_asked_to_decide_ || (left.ok() && left->step == RefillReport::Step::kBuilding)) {
    return is_switch_ ? in_context(error, "table {} was not replaced, and has its old rows", table_.path)
                      : reword(error, "{}; table {} has its old rows", error.message, table_.path);
  }
  if (left.ok()) {
    return reword(error,
                  "{0}, but the servers go on replacing the rows of {1}; `strom table undo {1} --id {2}` "
                  "brings back the old ones",
                  error.message, table_.path, refill_.id());
  }
  // The servers know the outcome, and have said it.
  if (!client::may_pass(left.code())) return write_failure(left.error());
  return reword(error,
                "{0}; table {1} will have all its old rows or all new ones, and the new ones if `strom table "
                "undo {1} --list` shows replacement {2}",
                error.message, table_.path, refill_.id());
}

Result<std::optional<int64_t>> ProtectedWrite::overwrite(StagedWrite& write, const WritePlan& plan) {
  const Result<bool> has_begun = begin();
  if (!has_begun.ok()) return before_any_row(has_begun.error());
  if (!*has_begun) return std::optional<int64_t>();
  const Result<int64_t> rows = fill_successor(write, plan);
  obstacle_ = STROM_TRY(conclude(rows.ok() ? finish() : rows.error())).obstacle;
  if (!obstacle_.empty()) return std::optional<int64_t>();
  if (control_.acknowledged != nullptr) *control_.acknowledged += *rows;
  return std::optional(*rows);
}

Result<std::optional<int64_t>> ProtectedWrite::truncate() {
  if (!STROM_TRY(begin())) return std::optional<int64_t>();
  const RefillReport report = STROM_TRY(conclude(finish()));
  // The commit to the lake counts a log's tiered rows.
  const bool is_counted =
      report.record && (report.step == RefillReport::Step::kDone || table_.has_primary_key());
  return std::optional(is_counted ? report.record->rows.value_or(-1) : -1);
}

}  // namespace strom::sql
