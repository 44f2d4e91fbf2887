// The driver's work on append-only tables, whose targets are log tables.
//
// Without a key, a row must be written exactly once. The copy therefore reads one snapshot that matches the
// table's start in the stream, and a copy that loses its snapshot begins again in a new target.
//
// A pass takes such a snapshot too, and compares both sides as multisets while the table keeps following:
//
//   target   ======================P====E......     The scan ends at E, once the stream has passed P.
//   source   ====== snapshot ======|====|           The rows streamed from P to E count for both sides.
//
// The first reading only learns the hashes of missing rows, so a second one appends them.
#include "ingest/database/column_check.h"
#include "ingest/database/driver.h"
#include "ingest/database/log_repair.h"
#include "ingest/database/table_target.h"

namespace strom::ingest::database {

namespace {

SourceTable with_pinned_types(SourceTable table, const ColumnLinks& links, const model::Schema& schema) {
  const std::vector<SourceColumn> linked = links.source_columns(schema);
  for (size_t i = 0; i < linked.size(); ++i) {
    const auto source = std::ranges::find(table.columns, linked[i].name, &SourceColumn::name);
    const auto target = std::ranges::find(schema.columns(), links.links[i].column, &model::Column::id);
    if (links.links[i].pinned && source != table.columns.end() && target != schema.columns().end())
      source->type = target->type;
  }
  return table;
}

}  // namespace

async::Task<Status> Driver::release_snapshot() {
  if (snapshot_table_ == nullptr) co_return Status();
  Table& table = *snapshot_table_;
  const LogComparison* log = table.mirror.log_comparison().get();
  if (table.is_copying() || (table.in_pass() && log != nullptr && log->needs_snapshot())) co_return Status();
  snapshot_table_ = nullptr;
  next_start_ = {};
  co_return co_await ask(&Source::end_snapshot);
}

// The table still needs its history, so another source cannot take the target's place meanwhile.
void Driver::restart_log(Table& table, const std::string& reason) {
  table.state.rejoins = true;
  interrupt(table, {Doubt::Kind::kLogGap, reason});
  table.state.recreates = true;
}

async::Task<Status> Driver::recreate_log(Table& table) {
  TableState& state = table.state;
  // A table that was swapped in since must be admitted like any other.
  state.recreates = state.id == table.described.id && table.described.append_only;
  if (!state.recreates) co_return Status();
  STROM_CO_TRY(co_await checkpoint());
  co_await table.mirror.close();
  std::optional<model::TableInfo> old = STROM_CO_TRY(co_await find_target(worker_, state.target));
  // Another table may have taken the name since. It is used only if it has nothing to lose.
  const bool is_other = old && state.buckets && old->table_id != state.buckets->table;
  if (old && !is_other) {
    const SourceTable typed = with_pinned_types(table.described, state.columns.links, old->schema);
    model::Schema schema = STROM_CO_TRY(target_schema(typed, worker_.rules()));
    STROM_CO_TRY(co_await recreate_target(worker_, *std::move(old), std::move(schema)));
  }
  state = state.restarted();
  state.replace = !is_other;
  co_return Status();
}

async::Task<Status> Driver::advance_log_pass(Table& table) {
  using enum LogComparison::Step;
  std::unique_ptr<LogComparison>& log = table.mirror.log_comparison();
  if (!log) log = std::make_unique<LogComparison>();
  if (log->step == kSnapshot) co_return co_await take_log_snapshot(table);
  if (log->schema != table.mirror.writer().table().schema_id) {
    table.pass->ended = true;
    co_return Status();
  }
  if (log->step == kCatchingUp) co_return absorb(table, co_await table.mirror.open_log_scan());
  if (log->step == kSource) co_return co_await read_log_snapshot(table);
  if (!log->scanner->finished()) {
    const Result<int64_t> rows = co_await table.mirror.tally_target();
    if (!rows.ok()) co_return absorb(table, rows.error());
    table.pass->scanned.keys += *rows;
    co_return Status();
  }
  Result<RowTally::Totals> found =
      co_await worker_.blocking([&log] { return log->tally.finish(kMaxAppendedRows); });
  if (!found.ok()) co_return absorb(table, found.error());
  co_await table.mirror.end_comparison();
  if (found->missing == 0 && !table.state.held && !table.state.earlier_form)
    table.state.first_new_column = table.mirror.next_column_id();
  // Only the catalog may show that a partition was removed, or that the table was replaced.
  if (found->missing + found->extra > 0) STROM_CO_TRY(co_await read_catalog());
  if (!table.in_pass()) co_return Status();
  if (table.pass->kind != Pass::Kind::kAdmission) {
    settle_log_pass(table, *std::move(found));
    co_return Status();
  }
  // After a gap in the log, purged rows do not suggest a wrong source as long as others remain.
  const bool purged = may_be_rotated(table.state.doubts(), worker_.rules()) ||
                      (!table.state.doubts().redefined && found->extra < found->target_rows);
  table.pass->counted = KeyCount{found->target_rows, purged ? 0 : found->extra};
  STROM_CO_TRY(co_await check_absent_keys(table, *table.pass->counted));
  if (table.in_pass()) STROM_CO_TRY(co_await admit(table));
  co_return Status();
}

async::Task<Status> Driver::take_log_snapshot(Table& table) {
  Pass& pass = *table.pass;
  STROM_CO_TRY(co_await release_snapshot());
  Result<std::optional<TableStart>> start = std::optional<TableStart>();
  if (snapshot_table_ == nullptr) start = co_await ask_paced(pass, &Source::start_table, table.described);
  if (!start.ok()) {
    STROM_CO_TRY(co_await accept_page(table, start.error()));
    co_return Status();
  }
  if (start->has_value()) snapshot_table_ = &table;
  if (!start->has_value() || (*start)->table.marker != table.described.marker) {
    if (start->has_value()) next_catalog_ = {};
    retry_read(table);
    co_return Status();
  }
  pass.position = (*start)->position;
  pass.step = Pass::Step::kComparing;
  pass.findings.compared = pass.scanned.keys = 0;
  table.mirror.begin_log_comparison(table.described, pass.position);
  if (table.mirror.log_comparison()->columns.empty())
    stop_until_resync(table, "the source table has none of the target's columns");
  std::erase_if(table.mirror.log_comparison()->columns, [&](size_t column) {
    return table.state.earlier_form &&
           table.mirror.schema().columns()[column].id >= table.state.first_new_column;
  });
  if (pass.kind != Pass::Kind::kRepair || std::exchange(pass.claimed, true)) co_return Status();
  co_return absorb(table, co_await table.mirror.begin_log_repair());
}

async::Task<Status> Driver::read_log_snapshot(Table& table) {
  Pass& pass = *table.pass;
  LogComparison& log = *table.mirror.log_comparison();
  Result<CopyPage> read =
      co_await ask_paced(pass, &Source::copy_page, log.table, pass.last_key, kPageBytes / 4);
  std::optional<CopyPage> page = STROM_CO_TRY(co_await accept_page(table, std::move(read)));
  // A snapshot cannot repeat a page.
  if (!page) pass.ended = true;
  if (!table.in_pass()) co_return Status();
  pass.findings.compared += std::ssize(page->rows);
  const Result<int64_t> appended = co_await table.mirror.tally_source(std::move(page->rows));
  if (!appended.ok()) co_return absorb(table, appended.error());
  pass.findings.missing += *appended;
  table.state.repaired_rows += *appended;
  if (page->last) {
    log.step = LogComparison::Step::kTarget;
    pass.step = Pass::Step::kCounting;
  }
  co_return Status();
}

void Driver::settle_log_pass(Table& table, RowTally::Totals found) {
  TableState& state = table.state;
  model::PassFindings& findings = table.pass->findings;
  const model::PipelineRules& rules = worker_.rules();
  const Doubts doubts = state.doubts();
  if (rules.on_truncate == model::OnTruncate::kKeep && !doubts.resynced &&
      found.extra > (doubts.truncated || doubts.swapped ? 0 : found.missing))
    state.keeps_rows = true;
  // The source may purge old rows, so only those count as extra that may be earlier versions of missing ones.
  findings.extra = state.keeps_rows ? 0 : std::min(found.extra, found.missing);
  findings.kept = found.extra - findings.extra;
  if (table.pass->kind == Pass::Kind::kVerification) {
    findings.missing = found.missing;
    if (findings.request == 0 && rules.auto_repair && found.missing > 0)
      raise_doubt(table, {Doubt::Kind::kUnlogged, "a scheduled verification found differences"});
    return finish_pass(table);
  }
  if (found.missing > 0 && doubts.forbid_new_rows() && !state.ignored_changes)
    return stop_until_resync(table, kExcludedRowsReason);
  if (!state.earlier_form && state.first_new_column < table.mirror.next_column_id() &&
      doubts.allow_writes(rules) && must_keep_earlier_form(found, doubts, state.keeps_rows)) {
    state.earlier_form = true;
    table.mirror.log_comparison() = std::make_unique<LogComparison>();
    return;
  }
  const LogRepair repair = choose_log_repair(found, doubts, rules, state.keeps_rows);
  // Of several rows that differ only in columns that are not compared, the wrong one might be appended.
  switch (repair == LogRepair::kAppend && state.earlier_form && found.ambiguous ? LogRepair::kStop : repair) {
    case LogRepair::kNothing:
      return finish_pass(table);
    case LogRepair::kAppend:
      table.mirror.log_comparison() = std::make_unique<LogComparison>();
      table.mirror.log_comparison()->to_append = std::move(found.missing_rows);
      return;
    case LogRepair::kRecreate:
      return restart_log(table, doubts.reason);
    case LogRepair::kStop:
      break;
  }
  const std::string reason = fmt::format(
      "{}. The log table lacks {} of the source's rows, and has {} others, which a resync deletes",
      doubts.reason, found.missing, found.extra);
  if (!doubts.redefined) return stop_until_resync(table, reason);
  // The table keeps its position, so it can continue without the column.
  stop_until_resume(table, fmt::format("{}; run {}, or keep them and erase the changed column with `strom "
                                       "ingest alter {} --exclude-columns {}`",
                                       reason, resync_command(worker_.pipeline(), state.target),
                                       worker_.pipeline().name, column_argument(state.name, "COLUMN")));
}

}  // namespace strom::ingest::database
