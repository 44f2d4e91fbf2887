// The pass over an append-only table, whose target is a log table. It takes a snapshot of the source, and
// compares both sides as multisets while the table keeps following:
//
//   target   ======================P====E......     The scan ends at E, once the stream has passed P.
//   source   ====== snapshot ======|====|           The rows streamed from P to E count for both sides.
//
// The first reading only learns the hashes of missing rows, so a second one appends them.
#include "ingest/database/column_check.h"
#include "ingest/database/log_repair.h"
#include "ingest/database/pass.h"

namespace strom::ingest::database {

namespace {

class LogPass final : public Pass {
 public:
  LogPass(Context& context, Table& table, bool full_speed) : Pass(context, table, full_speed) {}

 private:
  async::Task<Status> advance() override;
  async::Task<Status> take_snapshot();
  async::Task<Status> read_snapshot();
  async::Task<Status> admit(RowTally::Totals found);
  Status settle(RowTally::Totals found);

  std::unique_ptr<LogComparison>& log_ = mirror_.log_comparison();
};

async::Task<Status> LogPass::advance() {
  using enum LogComparison::Step;
  if (!log_) log_ = std::make_unique<LogComparison>();
  if (log_->step == kSnapshot) co_return co_await take_snapshot();
  if (log_->schema != mirror_.writer().table().schema_id) co_return end(event::PassAbandoned{});
  if (log_->step == kCatchingUp) co_return from_target(co_await mirror_.open_log_scan());
  if (log_->step == kSource) co_return co_await read_snapshot();
  if (!log_->scanner->finished()) {
    scanned_.keys += STROM_CO_TRY(from_target(co_await mirror_.tally_target()));
    co_return Status();
  }
  const auto total = [this] { return log_->tally.finish(kMaxAppendedRows); };
  RowTally::Totals found = STROM_CO_TRY(from_target(co_await worker_.blocking(total)));
  co_await mirror_.end_comparison();
  if (found.missing == 0 && !state_.held && !state_.earlier_form)
    state_.first_new_column = mirror_.next_column_id();
  // Only the catalog may show that a partition was removed, or that the table was replaced.
  if (found.missing + found.extra > 0) STROM_CO_TRY(co_await read_catalog());
  co_return kind_ == Kind::kAdmission ? co_await admit(std::move(found)) : settle(std::move(found));
}

// After a gap in the log, purged rows do not suggest a wrong source as long as others remain.
async::Task<Status> LogPass::admit(RowTally::Totals found) {
  const Doubts doubts = state_.doubts();
  const bool purged =
      may_be_rotated(doubts, worker_.rules()) || (!doubts.redefined && found.extra < found.target_rows);
  const KeyCount counted{found.target_rows, purged ? 0 : found.extra};
  STROM_CO_TRY(co_await check_absent_keys(counted));
  co_return end(event::Admitted{counted});
}

async::Task<Status> LogPass::take_snapshot() {
  TableSet& tables = context_.tables;
  STROM_CO_TRY(co_await tables.release_snapshot());
  Result<std::optional<TableStart>> start = std::optional<TableStart>();
  if (tables.snapshot_table() == nullptr) start = co_await ask_paced(&Source::start_table, table_.described);
  if (!start.ok()) {
    STROM_CO_TRY(co_await accept_page(start.error()));
    co_return Status();
  }
  const std::optional<TableStart>& taken = *start;
  if (taken) tables.take_snapshot(table_);
  if (!taken || taken->table.marker != table_.described.marker) {
    if (taken) tables.agenda.catalog = {};
    retry_read();
    co_return Status();
  }
  position_ = taken->position;
  step_ = Step::kComparing;
  findings_.compared = scanned_.keys = 0;
  mirror_.begin_log_comparison(table_.described, position_);
  if (log_->columns.empty()) co_return end(event::Broke{"the source table has none of the target's columns"});
  std::erase_if(log_->columns, [&](size_t column) {
    return state_.earlier_form && mirror_.schema().columns()[column].id >= state_.first_new_column;
  });
  if (kind_ != Kind::kRepair || std::exchange(claimed_, true)) co_return Status();
  co_return from_target(co_await mirror_.begin_log_repair());
}

async::Task<Status> LogPass::read_snapshot() {
  Result<CopyPage> read =
      co_await ask_paced(&Source::copy_page, log_->table, std::vector<std::string>(), kPageBytes / 4);
  std::optional<CopyPage> page = STROM_CO_TRY(co_await accept_page(std::move(read)));
  // A snapshot cannot repeat a page.
  if (!page) co_return end(event::PassAbandoned{});
  findings_.compared += std::ssize(page->rows);
  const int64_t appended = STROM_CO_TRY(from_target(co_await mirror_.tally_source(std::move(page->rows))));
  findings_.missing += appended;
  state_.repaired_rows += appended;
  if (page->last) {
    log_->step = LogComparison::Step::kTarget;
    step_ = Step::kCounting;
  }
  co_return Status();
}

// Ends the pass, or prepares its next reading.
Status LogPass::settle(RowTally::Totals found) {
  const model::PipelineRules& rules = worker_.rules();
  const Doubts doubts = state_.doubts();
  if (rules.on_truncate == model::OnTruncate::kKeep && !doubts.resynced &&
      found.extra > (doubts.truncated || doubts.swapped ? 0 : found.missing))
    state_.keeps_rows = true;
  // The source may purge old rows, so only those count as extra that may be earlier versions of missing ones.
  findings_.extra = state_.keeps_rows ? 0 : std::min(found.extra, found.missing);
  findings_.kept = found.extra - findings_.extra;
  if (kind_ == Kind::kVerification) {
    findings_.missing = found.missing;
    if (findings_.request != 0 || !rules.auto_repair || found.missing == 0) return finish();
    return end(event::Doubted{{Doubt::Kind::kUnlogged, "a scheduled verification found differences"}});
  }
  if (found.missing > 0 && doubts.forbid_new_rows() && !state_.ignored_changes)
    return end(event::Broke{kExcludedRowsReason});
  log_ = std::make_unique<LogComparison>();
  if (!state_.earlier_form && state_.first_new_column < mirror_.next_column_id() &&
      doubts.allow_writes(rules) && must_keep_earlier_form(found, doubts, state_.keeps_rows)) {
    state_.earlier_form = true;
    return {};
  }
  const LogRepair repair = choose_log_repair(found, doubts, rules, state_.keeps_rows);
  if (repair == LogRepair::kNothing) return finish();
  if (repair == LogRepair::kRecreate) return end(event::Interrupted{doubts.reason, true});
  // Of several rows that differ only in columns that are not compared, the wrong one might be appended.
  if (repair == LogRepair::kAppend && !(state_.earlier_form && found.ambiguous)) {
    log_->to_append = std::move(found.missing_rows);
    return {};
  }
  const std::string reason = fmt::format(
      "{}. The log table lacks {} of the source's rows, and has {} others, which a resync deletes",
      doubts.reason, found.missing, found.extra);
  if (!doubts.redefined) return end(event::Broke{reason});
  // The table keeps its position, so it can continue without the column.
  return end(
      event::Failed{fmt::format("{}; run {}, or keep them and erase the changed column with `strom "
                                "ingest alter {} --exclude-columns {}`",
                                reason, resync_command(worker_.pipeline(), state_.target),
                                worker_.pipeline().name, column_argument(state_.name, "COLUMN"))});
}

}  // namespace

std::unique_ptr<Pass> Pass::of_log(Context& context, Table& table, bool full_speed) {
  return std::make_unique<LogPass>(context, table, full_speed);
}

}  // namespace strom::ingest::database
