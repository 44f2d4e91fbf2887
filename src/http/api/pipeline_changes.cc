// The routes that create, control and drop ingest pipelines.
#include "client/ingest.h"
#include "http/api/json_body.h"
#include "http/api/routes.h"
#include "model/mirror_report.h"
#include "model/pipeline_defaults.h"

namespace strom::http {

namespace {

using model::PipelineAction;

constexpr std::pair<std::string_view, PipelineAction> kPipelineActions[] = {
    {"pause", PipelineAction::kPause},
    {"resume", PipelineAction::kResume},
    {"resync", PipelineAction::kResync},
    {"verify", PipelineAction::kVerify}};

ApiTask send_pipeline_change(ApiCall& call, model::PipelineChange change) {
  client::Connection& connection = *STROM_CO_TRY(co_await call.session.connection(call.deadline));
  const auto result =
      STROM_CO_TRY(co_await client::alter_pipeline(connection, std::move(change), call.deadline));
  Json tables = Json::array();
  for (const model::PipelineTable& table : result.tables)
    tables.push_back({{"source", table.source}, {"table", table.table}});
  Json warnings = Json::array();
  for (const auto* list : {&result.warnings, &result.notices}) {
    for (const model::SourceWarning& warning : *list)
      warnings.push_back(warning.remedy.empty() ? warning.message : warning.message + "\n" + warning.remedy);
  }
  std::string blocking;
  for (const model::MirrorFinding& finding : result.mirror->findings) {
    const std::string text = fmt::format("{}{}{}{}{}", finding.subject, finding.subject.empty() ? "" : ": ",
                                         finding.message, finding.remedy.empty() ? "" : "\n", finding.remedy);
    if (finding.blocks) blocking += (blocking.empty() ? "" : "\n") + text;
    warnings.push_back(text);
  }
  if (!blocking.empty()) co_return Error{ErrorCode::kInvalidConfig, blocking};
  co_return Json{{"tables", std::move(tables)}, {"warnings", std::move(warnings)}};
}

}  // namespace

ApiTask create_pipeline(ApiCall& call) {
  const JsonBody body(call.request.body,
                      {"name", "from", "database", "include", "exclude", "settings", "dry_run"});
  model::PipelineChange change;
  model::Pipeline& pipeline = change.pipeline;
  pipeline.name = body.text("name");
  pipeline.from = body.optional_text("from").value_or("");
  pipeline.include = body.texts("include");
  pipeline.exclude = body.texts("exclude");
  for (const auto& [key, value] : body.settings("settings")) {
    if (value) pipeline.settings.set(key, *value);
  }
  model::set_pipeline_defaults(pipeline, body.optional_text("database"));
  change.dry_run = body.optional_boolean("dry_run").value_or(false);
  STROM_CO_TRY(body.status());
  STROM_CO_TRY(pipeline.validate());
  co_return co_await send_pipeline_change(call, std::move(change));
}

ApiTask control_pipeline(ApiCall& call) {
  const JsonBody body(call.request.body, {"action", "tables"});
  const std::string name = body.text("action");
  const auto* found =
      std::ranges::find_if(kPipelineActions, [&](const auto& one) { return one.first == name; });
  if (found == std::end(kPipelineActions)) body.reject("action", "expected pause, resume, resync or verify");
  std::vector<std::string> tables = body.texts("tables");
  if (!tables.empty() && (name == "pause" || name == "resume"))
    body.reject("tables", "only resync and verify take tables");
  STROM_CO_TRY(body.status());
  model::PipelineChange change{.action = found->second,
                               .pipeline = {.name = call.request.path_parameters.at("pipeline")},
                               .tables = std::move(tables)};
  co_return co_await send_pipeline_change(call, std::move(change));
}

ApiTask drop_pipeline(ApiCall& call) {
  model::PipelineChange change{.action = PipelineAction::kDrop,
                               .pipeline = {.name = call.request.path_parameters.at("pipeline")}};
  co_return co_await send_pipeline_change(call, std::move(change));
}

}  // namespace strom::http
