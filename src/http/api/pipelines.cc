// GET /api/v1/pipelines
#include "client/ingest.h"
#include "http/api/mirrors.h"
#include "http/api/routes.h"

namespace strom::http {

namespace {

Json pass_json(const std::optional<model::PassProgress>& pass) {
  if (!pass) return {};
  return {{"step", pass->step}, {"repairs", pass->repairs}, {"rows", int64_or_null(pass->rows)}};
}

Json pass_findings_json(const std::optional<model::PassFindings>& found) {
  if (!found || !found->skipped.empty()) return {};
  return {{"time", found->time.value},
          {"repaired", found->repaired},
          {"compared", int64_or_null(found->compared)},
          {"missing", int64_or_null(found->missing)},
          {"different", int64_or_null(found->different)},
          {"extra", int64_or_null(found->extra)},
          {"kept", int64_or_null(found->kept)}};
}

Json pipeline_table_json(const model::PipelineStatus& status, const model::IngestTableReport& table) {
  const model::TablePath path = status.pipeline.target_path(table.table);
  return {{"source", table.source},
          {"database", path.database},
          {"table", path.table},
          {"state", to_string(table.state)},
          {"copied_rows", int64_or_null(table.copied_rows)},
          {"estimated_rows", int64_or_null(table.estimated_rows)},
          {"changes", int64_or_null(table.changes)},
          {"dead_letters", int64_or_null(table.dead_letters)},
          {"nulled_values", int64_or_null(table.nulled_values)},
          {"error", json_if(!table.error.empty(), table.error)},
          {"unverified", json_if(!table.unverified.empty(), table.unverified)},
          {"pass", pass_json(table.pass)},
          {"last_pass", pass_findings_json(table.last_pass)},
          {"repaired_rows", int64_or_null(table.repaired_rows)},
          {"source_gone", table.source_gone},
          {"notes", table.notes},
          {"mirror", mirror_target_json(status, table)}};
}

Json pipeline_json(const model::PipelineStatus& status) {
  const model::Pipeline& pipeline = status.pipeline;
  const model::PipelineReport& report = status.report;
  Json tables = Json::array();
  for (const model::IngestTableReport& table : report.tables)
    tables.push_back(pipeline_table_json(status, table));
  Json issues = Json::array();
  for (const model::PipelineIssue& issue : status.issues())
    issues.push_back({{"code", issue.code}, {"message", issue.message}, {"remedy", issue.remedy}});
  return {{"name", pipeline.name},
          {"state", to_string(status.state())},
          {"from", json_if(!pipeline.from.empty(), pipeline.from)},
          {"database", pipeline.database},
          {"lag_ms", report.lag ? Json(report.lag->count()) : Json()},
          {"lag_records", int64_or_null(report.lag_records)},
          {"retained_bytes", or_null(report.retained_bytes)},
          {"position", json_if(!report.position.empty(), report.position)},
          {"checkpoint", time_json(status.checkpointed)},
          {"mirror", mirror_json(status)},
          {"issues", std::move(issues)},
          {"tables", std::move(tables)}};
}

}  // namespace

ApiTask list_pipelines(ApiCall& call) {
  const std::optional<std::string> name = call.text("name");
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto pipelines = STROM_CO_TRY(co_await client::list_pipelines(connection, call.deadline));
  Json body;
  Json& list = body["pipelines"] = Json::array();
  for (const model::PipelineStatus& status : pipelines) {
    if (!name || *name == status.pipeline.name) list.push_back(pipeline_json(status));
  }
  co_return body;
}

}  // namespace strom::http
