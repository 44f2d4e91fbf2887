#include "ingest/database/check.h"

#include <algorithm>

#include "ingest/database/state.h"
#include "ingest/names.h"

namespace strom::ingest::database {

namespace {

Error list_problems(const std::vector<std::string>& problems) {
  constexpr size_t kMaxListed = 50;
  std::string text = "the source is not ready:";
  for (size_t i = 0; i < std::min(problems.size(), kMaxListed); ++i) text += "\n  - " + problems[i];
  if (problems.size() > kMaxListed) text += fmt::format("\n  and {} more", problems.size() - kMaxListed);
  return {ErrorCode::kInvalidConfig, std::move(text)};
}

// A mistaken URL would cost the pipeline its history, so the user must ask for the resync first.
// `schema` is set if the URL confines the pipeline to it: all databases of a MySQL server share its history.
Status check_same_source(Source& source, const model::Pipeline& pipeline, const std::string& schema,
                         State stored) {
  std::erase_if(stored.tables, [&](const TableState& table) {
    return !table.needs_log() || pipeline.resync_revision(table.target) > table.resync;
  });
  if (stored.source.empty() || stored.tables.empty()) return {};
  Status same = source.check_resumable(stored.source);
  const auto in_schema = [&](const TableState& table) { return table.name.schema == schema; };
  if (same.ok() && !schema.empty() && std::ranges::none_of(stored.tables, in_schema))
    same = make_error(kHistoryLost, "its tables are in database {}", stored.tables.front().name.schema);
  if (same.code() != kHistoryLost) return same;
  return make_error(
      ErrorCode::kInvalidConfig,
      "pipeline {0} cannot continue from this source: {1}\nCheck --from. To copy all tables from "
      "it again, run `strom ingest pause {0}` and `strom ingest resync {0}`, repeat this command, "
      "and run `strom ingest resume {0}`",
      pipeline.name, same.error().message);
}

}  // namespace

Result<model::IngestJobResult> check_source(Source& source, const model::Pipeline& pipeline,
                                            const model::PipelineCheckpoint& checkpoint) {
  const std::vector<model::PipelineTable>& known = checkpoint.tables;
  const model::SourceUrl url = STROM_TRY(model::SourceUrl::parse(pipeline.from));
  SourceFindings findings = STROM_TRY(source.check());
  const Result<std::vector<SourceTable>> tables = source.describe();
  if (!tables.ok()) return findings.problems.empty() ? tables.error() : list_problems(findings.problems);
  if (tables->size() > model::kMaxPipelineTables) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the pipeline selects {} tables, and the limit is {}; divide them among several "
                      "pipelines with --tables",
                      tables->size(), model::kMaxPipelineTables);
  }
  if (tables->empty()) {
    findings.problems.emplace_back(
        "no table matches; --tables expects SCHEMA.TABLE in the source's own case, where * matches any text");
  }
  model::IngestJobResult result{.warnings = std::move(findings.warnings)};
  std::vector<model::PipelineTable> taken = known;
  for (const SourceTable& table : *tables) {
    const model::PipelineTable names{table.name.to_string(), target_name(table.name, url, taken)};
    result.tables.push_back(names);
    if (std::ranges::count(known, names) > 0) continue;
    taken.push_back(names);
    if (!table.problem.empty()) findings.problems.push_back(table.problem);
  }
  if (!findings.problems.empty()) return list_problems(findings.problems);
  State stored = STROM_TRY(State::parse_json(checkpoint.state));
  const bool confined = url.kind == model::PipelineSource::kMySql && !url.database.empty();
  STROM_TRY(
      check_same_source(source, pipeline, confined ? tables->front().name.schema : "", std::move(stored)));
  for (const std::string& pattern : pipeline.include) {
    if (std::ranges::any_of(*tables,
                            [&](const SourceTable& table) { return matches_pattern(pattern, table.name); }))
      continue;
    result.warnings.push_back(
        {.code = "unmatched_pattern", .message = fmt::format("--tables '{}' matches no table yet", pattern)});
  }
  return result;
}

}  // namespace strom::ingest::database
