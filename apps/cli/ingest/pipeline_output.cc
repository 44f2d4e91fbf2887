#include "cli/ingest/pipeline_output.h"

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/strings.h"
#include "cli/ingest/mirror_plan_output.h"
#include "cli/ingest/mirror_status_output.h"
#include "cli/ingest/plan_output.h"
#include "cli/output/report.h"
#include "json/object.h"
#include "model/mirror_report.h"
#include "model/mirror_status.h"

namespace strom::app {

using model::IngestTableReport;
using model::PipelineStatus;

namespace {

Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }
Json count_or_null(std::optional<int64_t> count) { return count ? Json(*count) : Json(); }
Json lag_ms(const PipelineStatus& status) {
  return status.report.lag ? Json(status.report.lag->count()) : Json();
}

Json warnings_json(const std::vector<model::SourceWarning>& warnings) {
  Json list = Json::array();
  for (const model::SourceWarning& warning : warnings)
    list.push_back({{"code", warning.code}, {"message", warning.message}, {"remedy", warning.remedy}});
  return list;
}

void print_warnings(std::FILE* out, const std::vector<model::SourceWarning>& warnings,
                    std::string_view label = "warning") {
  for (const model::SourceWarning& warning : warnings) {
    fmt::print(out, "{}: {}\n", label, printable(warning.message, "\n"));
    if (!warning.remedy.empty()) fmt::print(out, "  {}\n", printable(warning.remedy, "\n"));
  }
}

Json pipeline_facts(const PipelineStatus& status) {
  const model::Pipeline& pipeline = status.pipeline;
  return {{"name", pipeline.name},
          {"state", to_string(status.state())},
          {"from", text_or_null(pipeline.from)},
          {"database", text_or_null(pipeline.database)},
          {"include", pipeline.include},
          {"exclude", pipeline.exclude},
          {"settings", json_of(pipeline.settings)},
          {"table_options", json_of(pipeline.table_properties)},
          {"buckets", count_or_null(pipeline.buckets)},
          {"auto_buckets", pipeline.auto_buckets},
          {"slot", text_or_null(pipeline.from.starts_with("postgres") ? pipeline.slot_name() : "")},
          {"position", text_or_null(status.report.position)},
          {"lag_ms", lag_ms(status)},
          {"lag_records", count_or_null(status.report.lag_records)},
          {"retained_bytes", count_or_null(status.report.retained_bytes)},
          {"checkpoint", json_of(status.checkpointed.value_or(model::kNoTimestamp))},
          {"worker_failures", status.worker_failures}};
}

Json pass_json(const std::optional<model::PassProgress>& pass) {
  if (!pass) return {};
  return {{"step", pass->step}, {"repairs", pass->repairs}, {"rows", pass->rows}};
}

Json pass_findings_json(const std::optional<model::PassFindings>& found) {
  if (!found) return {};
  return {
      {"time", json_of(found->time)}, {"request", found->request}, {"repaired", found->repaired},
      {"compared", found->compared},  {"missing", found->missing}, {"different", found->different},
      {"extra", found->extra},        {"kept", found->kept},       {"skipped", text_or_null(found->skipped)}};
}

Json pipeline_document(const PipelineStatus& status) {
  Json document = pipeline_facts(status);
  document["id"] = status.pipeline.id;
  document["created"] = json_of(status.pipeline.created);
  document["error"] = text_or_null(status.first_error());
  document["warnings"] = warnings_json(status.report.warnings);
  Json& tables = document["tables"] = Json::array();
  for (const IngestTableReport& table : status.report.tables) {
    tables.push_back({{"source", table.source},
                      {"table", table.table},
                      {"state", to_string(table.state)},
                      {"copied_rows", table.copied_rows},
                      {"estimated_rows", count_or_null(table.estimated_rows)},
                      {"changes", table.changes},
                      {"dead_letters", table.dead_letters},
                      {"nulled_values", table.nulled_values},
                      {"error", text_or_null(table.error)},
                      {"retrying", text_or_null(table.retrying)},
                      {"unverified", text_or_null(table.unverified)},
                      {"pass", pass_json(table.pass)},
                      {"last_pass", pass_findings_json(table.last_pass)},
                      {"last_verify", pass_findings_json(table.last_verify)},
                      {"repaired_rows", table.repaired_rows},
                      {"source_gone", table.source_gone},
                      {"notes", table.notes},
                      {"mirror", mirror_target_json(status, table)}});
  }
  document["mirror"] = mirror_status_json(status);
  return document;
}

// Lists and maps read like the flags that set them.
std::string fact_text(const Json& value) {
  if (!value.is_structured()) return json::unquoted(value);
  std::vector<std::string> parts;
  for (const auto& [key, part] : value.items()) {
    for (const std::string_view line : split(part.get_ref<const std::string&>(), '\n', ""))
      parts.push_back((value.is_object() ? key + "=" : "") + std::string(line));
  }
  return fmt::format("{}", fmt::join(parts, ", "));
}

// The source's estimate may be too low, so a running copy never shows 100 %.
std::string table_state_text(const IngestTableReport& table) {
  if (table.state != model::IngestTableState::kCopying || table.estimated_rows.value_or(0) <= 0)
    return std::string(to_string(table.state));
  const double percent =
      100 * static_cast<double>(table.copied_rows) / static_cast<double>(*table.estimated_rows);
  return fmt::format("copying {:.0f} %", std::min(percent, 99.0));
}

std::string pass_text(const IngestTableReport& table) {
  const model::PassProgress& pass = *table.pass;
  std::string text = fmt::format("{}: {}", pass.repairs ? "repair" : "verification", pass.step);
  if (pass.step == model::pass_step::kQueued) return text;
  if (table.estimated_rows > pass.rows)
    return fmt::format("{}, {} of about {} rows", text, pass.rows, *table.estimated_rows);
  return fmt::format("{}, {} rows", text, pass.rows);
}

std::string findings_text(const model::PassFindings& found) {
  const std::string outcome =
      found.equal() ? "equal" : to_string(found) + (found.repaired ? "; repaired" : "; not repaired");
  return fmt::format("compared {} rows at {}: {}", found.compared, json::unquoted(json_of(found.time)),
                     outcome);
}

void report_ingested_tables(const PipelineStatus& status, Report& report) {
  report.begin_list("tables",
                    {"source", "table", "state", "copied_rows", "changes", "dead_letters", "nulled_values"});
  for (const IngestTableReport& table : status.report.tables) {
    report.entry({Json(table.source), Json(table.table), Json(table_state_text(table)),
                  Json(table.copied_rows), Json(table.changes), Json(table.dead_letters),
                  Json(table.nulled_values)});
  }
  report.end_list();
}

// These lines follow the list of tables, whose columns scripts may read.
void print_table_remarks(const std::string& pipeline, const std::vector<IngestTableReport>& tables) {
  const char* separator = "\n";
  for (const IngestTableReport& table : tables) {
    const auto print = [&](const std::string& text) {
      fmt::print("{}{}: {}\n", std::exchange(separator, ""), printable(table.table), printable(text));
    };
    if (table.source_gone) print("the source table was dropped or renamed; the target keeps its rows");
    if (!table.unverified.empty()) print("unverified: " + table.unverified);
    if (table.pass) print(pass_text(table));
    if (table.last_pass && table.last_pass->skipped.empty()) print(findings_text(*table.last_pass));
    if (table.repaired_rows > 0) print(fmt::format("rows repaired in total: {}", table.repaired_rows));
    std::ranges::for_each(table.notes, print);
    if (!table.differs() || (table.pass && table.pass->repairs)) continue;
    std::fflush(stdout);
    fmt::print(
        stderr,
        "to repair {1}, run `strom ingest resync {0} {1}`, which deletes every row that the source lacks\n",
        pipeline, printable(table.table));
  }
}

}  // namespace

Status print_pipelines(const std::vector<PipelineStatus>& pipelines, Output output) {
  Report report(output, stdout);
  std::vector<std::string> columns{"name", "state", "from", "database", "tables", "stopped_tables", "lag_ms"};
  // Scripts may read the text, so it has further columns only beside a mirror.
  const auto is_mirror = [](const PipelineStatus& status) { return status.pipeline.mirrors(); };
  if (output == Output::kJson || std::ranges::any_of(pipelines, is_mirror))
    columns.insert(columns.end(), {"lag_records", "ready", "promoted"});
  report.begin_list("pipelines", columns);
  for (const PipelineStatus& status : pipelines) {
    const auto totals = model::MirrorTotals::of(status);
    std::vector<Json> cells{Json(status.pipeline.name),
                            Json(to_string(status.state())),
                            text_or_null(status.pipeline.from),
                            text_or_null(status.pipeline.database),
                            Json(status.report.tables.size()),
                            Json(status.tables_in(model::IngestTableState::kStopped)),
                            lag_ms(status),
                            count_or_null(status.report.lag_records),
                            is_mirror(status) ? Json(totals.ready) : Json(),
                            is_mirror(status) ? Json(totals.promoted) : Json()};
    cells.resize(columns.size());
    report.entry(std::move(cells));
  }
  report.end_list();
  report.finish();
  return {};
}

Status print_pipeline(const PipelineStatus& status, Output output) {
  if (output == Output::kJson) return print_json(pipeline_document(status));
  Report report(output, stdout);
  const Json facts = pipeline_facts(status);
  for (const auto& [name, value] : facts.items()) {
    if (!value.empty()) report.fact(name, printable(fact_text(value)));
  }
  if (status.pipeline.mirrors()) {
    report_mirror_targets(status, report);
  } else {
    report_ingested_tables(status, report);
  }
  report.finish();
  if (status.pipeline.mirrors()) print_mirror_remarks(status);
  print_table_remarks(status.pipeline.name, status.report.tables);
  if (!status.pipeline.pause_reason.empty())
    fmt::print("\npaused because {}\n", printable(status.pipeline.pause_reason));
  if (!status.report.error.empty()) fmt::print("\nerror: {}\n", printable(status.report.error, "\n"));
  int retrying = 0;
  for (const IngestTableReport& table : status.report.tables) {
    // The pipeline's error has named the first that is retrying.
    const bool retries = status.report.only_targets_fail && !table.retrying.empty() && ++retrying > 1;
    const std::string& error = retries ? table.retrying : table.error;
    if (!error.empty())
      fmt::print("\nerror in {}: {}\n", printable(table.table.empty() ? table.source : table.table),
                 printable(error, "\n"));
  }
  if (!status.report.warnings.empty()) fmt::print("\n");
  print_warnings(stdout, status.report.warnings);
  return {};
}

Status print_change(const model::PipelineChange& change, const model::IngestJobResult& result,
                    Output output) {
  const model::Pipeline& pipeline = change.pipeline;
  if (output == Output::kJson) {
    Json tables = Json::array();
    for (const model::PipelineTable& table : result.tables)
      tables.push_back({{"source", table.source}, {"table", table.table}});
    const Json document{{"name", pipeline.name},
                        {"tables", tables},
                        {"warnings", warnings_json(result.warnings)},
                        {"notices", warnings_json(result.notices)},
                        {"plan", table_plan_json(result.plan)}};
    return result.mirror ? print_mirror_plan(change, *result.mirror, output, document) : print_json(document);
  }
  print_warnings(stderr, result.warnings);
  print_warnings(stderr, result.notices, "note");
  if (result.mirror) return print_mirror_plan(change, *result.mirror, output, Json());
  for (const model::PipelineTable& table : result.tables)
    fmt::print("{} -> {}.{}\n", printable(table.source), pipeline.database, printable(table.table));
  if (change.dry_run) print_table_plan(result.plan);
  if (change.dry_run)
    fmt::print("the source is ready; nothing was changed\n");
  else if (change.action == model::PipelineAction::kCreate)
    fmt::print("created pipeline {0}; `strom ingest sync {0}` waits for its rows\n", pipeline.name);
  else if (change.action == model::PipelineAction::kDrop)
    fmt::print("dropped pipeline {}; its tables remain\n", pipeline.name);
  return {};
}

}  // namespace strom::app
