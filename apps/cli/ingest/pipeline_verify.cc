#include "cli/ingest/pipeline_verify.h"

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "cli/output/report.h"
#include "client/ingest.h"
#include "text/progress.h"

namespace strom::app {

using model::IngestTableReport;
using model::PipelineStatus;

namespace {

constexpr Millis kVerifyPollInterval{200};
constexpr std::string_view kEqualResult = "equal";
constexpr std::string_view kDiffersResult = "differs";
constexpr std::string_view kSkippedResult = "skipped";
constexpr std::string_view kStoppedResult = "stopped";

struct VerifiedTable {
  std::string source;
  std::string_view result = {};  // empty while the request is open
  model::PassFindings found = {};
  std::string reason = {};
};
using VerifiedTables = std::map<std::string, VerifiedTable>;  // by target

// Returns the notes whose codes say that a comparison leaves columns out.
std::string uncompared_columns(const IngestTableReport& table) {
  std::string text;
  for (const std::string& note : table.notes) {
    if (note.starts_with("withheld_column:") || note.starts_with("earlier_form:"))
      text += (text.empty() ? "" : "; ") + note;
  }
  return text;
}

VerifiedTable verified_table(const IngestTableReport& table, int64_t request) {
  if (table.last_verify && table.last_verify->request >= request) {
    const model::PassFindings& found = *table.last_verify;
    if (!found.skipped.empty()) return {table.source, kSkippedResult, {}, found.skipped};
    return {table.source, found.equal() ? kEqualResult : kDiffersResult, found, uncompared_columns(table)};
  }
  if (table.state == model::IngestTableState::kStopped)
    return {table.source, kStoppedResult, {}, table.error};
  if (table.source_gone) return {table.source, kSkippedResult, {}, "its source table was dropped or renamed"};
  return {table.source};
}

// Returns whether every table has its result.
bool take_results(const PipelineStatus& status, int64_t request, VerifiedTables& tables) {
  if (!status.reported) return false;
  bool complete = true;
  for (auto& [name, table] : tables) {
    if (!table.result.empty()) continue;
    const auto report = std::ranges::find(status.report.tables, name, &IngestTableReport::table);
    table = report != status.report.tables.end()
                ? verified_table(*report, request)
                : VerifiedTable{table.source, kSkippedResult, {}, "it has left the pipeline"};
    complete = complete && !table.result.empty();
  }
  return complete;
}

Status check_can_verify(const PipelineStatus& status, int64_t request) {
  const std::string& name = status.pipeline.name;
  if (status.pipeline.verify.last < request) {
    return make_error(ErrorCode::kInvalidConfig,
                      "pipeline {} was recreated, or an older coordinator took over; retry", name);
  }
  if (status.pipeline.paused)
    return make_error(ErrorCode::kInvalidConfig,
                      "pipeline {} was paused; the verification continues after `strom ingest resume`", name);
  if (status.report.needs_user) return Error{ErrorCode::kInvalidConfig, status.first_error()};
  return {};
}

async::Task<Result<PipelineStatus>> poll_pipeline(client::Connection& connection, std::string name,
                                                  async::Deadline deadline) {
  co_await connection.pause(kVerifyPollInterval, deadline);
  co_return co_await client::pipeline_status(connection, std::move(name), deadline);
}

Result<VerifiedTables> await_results(Session& session, const std::string& name,
                                     const model::IngestJobResult& asked, SyncLimits limits) {
  VerifiedTables tables;
  for (const model::PipelineTable& table : asked.tables) tables[table.table].source = table.source;
  PipelineWait wait(session, limits);
  text::Progress progress("compared");
  int64_t most_rows = 0;  // A pass that has read the source shows the target's rows instead.
  while (true) {
    const PipelineStatus status = STROM_TRY(
        session.run([&](async::Deadline until) { return poll_pipeline(session.connection(), name, until); }));
    if (take_results(status, asked.verify_request, tables)) return tables;
    STROM_TRY(check_can_verify(status, asked.verify_request));
    int64_t rows = 0;
    for (const auto& entry : tables) rows += entry.second.found.compared;
    for (const IngestTableReport& table : status.report.tables) {
      if (table.pass && table.pass->step == model::pass_step::kComparing) rows += table.pass->rows;
    }
    most_rows = std::max(most_rows, rows);
    progress.show(static_cast<uint64_t>(most_rows), std::nullopt);
    STROM_TRY(wait.check(status, rows));
  }
}

Status judge_results(const std::string& pipeline, const VerifiedTables& tables) {
  std::map<std::string_view, std::vector<std::string>> names;
  for (const auto& [name, table] : tables) names[table.result].push_back(name);
  if (const auto& differing = names[kDiffersResult]; !differing.empty()) {
    constexpr size_t kMaxNamed = 5;
    return make_error(
        ErrorCode::kInvalidTable,
        "found differences in {} of {} tables; to repair them, run `strom ingest resync {} {}`",
        differing.size(), tables.size(), pipeline,
        differing.size() > kMaxNamed ? "TABLE..." : fmt::format("{}", fmt::join(differing, " ")));
  }
  if (names[kStoppedResult].empty()) return {};
  return make_error(ErrorCode::kInvalidTable,
                    "stopped tables cannot be compared; see `strom ingest status {}`", pipeline);
}

void print_results(const std::string& pipeline, const VerifiedTables& tables, bool equal, Output output) {
  Report report(output, stdout);
  std::vector<std::string> columns{"source", "table", "result", "compared", "missing", "different", "extra"};
  if (output == Output::kJson) {
    report.fact("name", pipeline);
    report.fact("equal", equal);
    columns.insert(columns.end(), {"kept", "reason"});
  }
  report.begin_list("tables", columns);
  for (const auto& [name, table] : tables) {
    const model::PassFindings& found = table.found;
    std::vector<Json> cells{
        Json(table.source),   Json(name),          Json(table.result),
        Json(found.compared), Json(found.missing), Json(found.different),
        Json(found.extra),    Json(found.kept),    table.reason.empty() ? Json() : Json(table.reason)};
    cells.resize(columns.size());
    report.entry(std::move(cells));
  }
  report.end_list();
  report.finish();
  std::fflush(stdout);
  if (output == Output::kJson) return;
  for (const auto& [name, table] : tables) {
    const bool compared = table.result == kEqualResult || table.result == kDiffersResult;
    if (!table.reason.empty())
      fmt::print(stderr, "warning: {} was not compared{}: {}\n", name, compared ? " in full" : "",
                 printable(table.reason, "\n"));
    if (table.found.kept > 0)
      fmt::print(stderr,
                 "note: rows that {} retains under --on-truncate keep, and a resync would delete: {}\n", name,
                 table.found.kept);
  }
}

}  // namespace

Status verify_pipeline(Session& session, const model::PipelineChange& request, SyncLimits limits,
                       Output output) {
  const std::string& name = request.pipeline.name;
  const model::IngestJobResult asked = STROM_TRY(session.run(
      [&](async::Deadline until) { return client::alter_pipeline(session.connection(), request, until); }));
  const VerifiedTables tables = STROM_TRY(await_results(session, name, asked, limits));
  Status equal = judge_results(name, tables);
  print_results(name, tables, equal.ok(), output);
  return equal;
}

}  // namespace strom::app
