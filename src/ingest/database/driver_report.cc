// The driver's report of its tables, which heartbeats carry to `strom ingest status`.
#include "ingest/database/driver.h"

namespace strom::ingest::database {

void Driver::publish() {
  using enum model::IngestTableState;
  model::PipelineReport& report = worker_.report();
  if (streaming_) report.position = source_.position_text(reached_);
  report.tables.clear();
  const auto is_suspicion = [](const model::SourceWarning& warning) {
    return warning.code == "withheld_column" && warning.urgent;
  };
  const Table* copying = next_to_copy();
  for (const Table& table : tables_) {
    if (!table.listed && !table.stopped()) continue;
    const TableState& state = table.state;
    model::IngestTableReport row = stored_report(state);
    row.changes = table.changes;
    row.nulled_values = table.mirror.nulled_values();
    if (std::ranges::any_of(table.columns.warnings, is_suspicion))
      row.notes.emplace_back("withheld_column: columns that may be excluded ones are null or absent");
    row.pass = pass_progress(table);
    if (state.phase == Phase::kCopied)
      row.state = has_reached(table, state.consistent_at) ? kStreaming : kCatchingUp;
    if (&table == copying) row.state = kCopying;
    if ((state.phase != Phase::kCopied || row.pass) && table.described.estimated_rows > 0)
      row.estimated_rows =
          std::max(table.described.estimated_rows, row.pass ? row.pass->rows : state.copied_rows);
    if (row.error.empty()) row.error = table.error.empty() ? table.described.problem : table.error;
    if (row.error.empty() && table.deferred) {
      const auto wait =
          std::chrono::ceil<std::chrono::hours>(Millis(state.lost_log_repair_ms - worker_.wall_ms()));
      row.error = fmt::format(
          "the source lost its log twice within a day, so the next repair waits {} h; let the source retain "
          "more log, and to repair now, run {}",
          wait.count(), resync_command(worker_.pipeline(), state.target));
    }
    if (!row.error.empty()) row.state = kStopped;
    report.tables.push_back(std::move(row));
  }
}

std::optional<model::PassProgress> Driver::pass_progress(const Table& table) const {
  namespace step = model::pass_step;
  if (!table.in_pass()) {
    const Doubts& doubts = table.state.unverified;
    if (!table.following || (doubts.empty() && !table.verify)) return std::nullopt;
    return model::PassProgress{std::string(step::kQueued),
                               !doubts.empty() && doubts.allow_writes(worker_.rules())};
  }
  const Pass& pass = *table.pass;
  if (pass.step == Pass::Step::kComparing)
    return model::PassProgress{std::string(step::kComparing), may_write(table), pass.findings.compared};
  return model::PassProgress{
      std::string(pass.step == Pass::Step::kCounting ? step::kCounting : step::kDeleting), may_write(table),
      pass.scanned.keys};
}

}  // namespace strom::ingest::database
