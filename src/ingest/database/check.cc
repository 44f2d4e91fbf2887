#include "ingest/database/check.h"

#include <algorithm>

#include "ingest/database/column_check.h"
#include "ingest/names.h"
#include "ingest/work_tables.h"

namespace strom::ingest::database {

namespace {

// A mistaken URL would cost the pipeline its history, so the user must ask for the resync first.
// `schema` is set if the URL confines the pipeline to it: all databases of a MySQL server share its history.
Status check_same_source(Source& source, const model::Pipeline& pipeline, const std::string& schema,
                         State stored) {
  std::erase_if(stored.tables, [&](const TableState& table) {
    return !table.needs_history() || pipeline.resync_revision(table.target) > table.resync;
  });
  if (stored.source.empty() || stored.tables.empty()) return {};
  Status same = source.check_resumable(stored.source);
  if (same.code() == kLogLost && model::PipelineRules::of(pipeline).auto_repair) same = {};
  const auto in_schema = [&](const TableState& table) { return table.name.schema == schema; };
  if (same.ok() && !schema.empty() && std::ranges::none_of(stored.tables, in_schema))
    same = make_error(kHistoryLost, "its tables are in database {}", stored.tables.front().name.schema);
  if (same.code() != kHistoryLost && same.code() != kLogLost) return same;
  return make_error(
      ErrorCode::kInvalidConfig,
      "pipeline {0} cannot continue from this source: {1}\nCheck --from. To copy all tables from "
      "it again, run `strom ingest pause {0}` and `strom ingest resync {0}`, repeat this command, "
      "and run `strom ingest resume {0}`. This deletes the rows that the source lacks",
      pipeline.name, same.error().message);
}

void add_findings(CheckedSource& checked, SourceFindings findings) {
  for (std::string& problem : findings.problems) checked.problems.add({std::move(problem)});
  std::ranges::move(findings.warnings, std::back_inserter(checked.warnings));
}

void check_patterns(CheckedSource& checked, const model::Pipeline& pipeline,
                    const model::PipelineRules& rules) {
  if (checked.tables.empty()) {
    checked.problems.add(
        {fmt::format("no table matches{}; --tables expects SCHEMA.TABLE in the source's own case, where * "
                     "matches any text",
                     pipeline.exclude.empty() ? "" : ", or --exclude leaves out all that do")});
  }
  const auto check = [&](std::string_view flag, const std::string& pattern) {
    if (std::ranges::none_of(checked.tables,
                             [&](const SourceTable& table) { return matches_pattern(pattern, table.name); }))
      checked.warnings.push_back(
          {"unmatched_pattern", fmt::format("--{} '{}' matches no table yet", flag, pattern)});
  };
  for (const std::string& pattern : pipeline.include) check("tables", pattern);
  for (const model::TableRule& rule : rules.rules) {
    if (rule.column.empty()) check(rule.flag, rule.table);
  }
}

void check_excluded_tables(CheckedSource& checked, const model::Pipeline& pipeline,
                           std::set<SourceName> existing, const State& stored) {
  // A pattern that withholds a renamed table is no typo.
  if (stored.excluded) {
    for (const auto& [name, origin] : stored.excluded->names) existing.insert(origin);
  }
  for (const std::string& pattern : pipeline.exclude) {
    if (std::ranges::any_of(existing, [&](const SourceName& name) { return matches_pattern(pattern, name); }))
      continue;
    checked.warnings.push_back({"unmatched_pattern",
                                fmt::format("--exclude '{}' matches no table yet", pattern),
                                "to leave out a column, use --exclude-columns TABLE.COLUMN"});
  }
}

// A rule that has applied before is no typo, even if its table is gone.
bool limits_unknown_table(const model::TableRule& rule, const std::set<SourceName>& existing,
                          const State& stored, const ExcludedColumns& excluded) {
  const auto matches = [&](const SourceName& name) { return rule.matches(in_rules(name)); };
  return rule.limits_columns() && !rule.table.contains('*') && !excluded.knows_table(rule) &&
         std::ranges::none_of(existing, matches) &&
         std::ranges::none_of(
             stored.tables, [&](const TableState& table) { return table.columns.exclusions.has_seen(rule); });
}

void check_exposed_column(CheckedSource& checked, model::TableRule rule, const model::PipelineRules& rules) {
  if (rule.flag == model::pipeline_setting::kIncludeColumns) {
    checked.problems.add(
        {fmt::format("--include-columns '{}' names no table; correct or remove the rule, or for a future "
                     "table, end the table's name with *",
                     rule.text)});
    return;
  }
  if (!names_one_column(rule)) return;
  rule.table = "*";
  for (const SourceTable& table : checked.tables) {
    for (const SourceColumn& column : table.columns) {
      if (!rule.matches(in_rules(table.name), column.name) ||
          rules.excludes(in_rules(table.name), column.name))
        continue;
      checked.problems.add(
          {fmt::format("--exclude-columns '{}' names no table, and {} would be mirrored; correct or remove "
                       "the rule, or for a "
                       "future table, end the table's name with *",
                       rule.text, column_argument(table.name, column.name))});
      return;
    }
  }
}

void apply_column_rules(CheckedSource& checked, const model::PipelineRules& rules, const State& stored,
                        const ExcludedColumns& excluded) {
  for (const SourceTable& table : checked.tables) {
    for (const SourceColumn& column : table.columns)
      checked.excluded_columns[table.name].push_back(column.name);
  }
  add_findings(checked, check_column_rules(checked.tables, rules, stored, excluded));
  for (const SourceTable& table : checked.tables) {
    for (const SourceColumn& column : table.columns)
      std::erase(checked.excluded_columns[table.name], column.name);
  }
}

}  // namespace

Result<CheckedSource> check_source(Source& source, const model::Pipeline& pipeline,
                                   const model::PipelineCheckpoint& checkpoint,
                                   const std::set<SourceName>& existing, const ExcludedColumns& excluded) {
  const model::SourceUrl url = STROM_TRY(model::SourceUrl::parse(pipeline.from));
  const model::PipelineRules rules = model::PipelineRules::of(pipeline);
  State stored = STROM_TRY(State::parse_json(checkpoint.state));
  stored.follow_database(pipeline);
  CheckedSource checked;
  checked.known = checkpoint.tables;
  for (model::PipelineTable& known : checked.known) {
    const auto table = std::ranges::find(stored.tables, known.table, &TableState::target);
    if (table != stored.tables.end()) known.source = table->name.to_string();
  }
  add_findings(checked, STROM_TRY(source.check()));
  Result<std::vector<SourceTable>> tables = source.describe();
  if (!tables.ok())
    return checked.problems.empty() ? tables.error() : checked.problems.error(kSourceNotReady);
  checked.tables = *std::move(tables);
  mark_work_tables(checked.tables, pipeline, checked.known);
  const auto ingested = std::ranges::count(checked.tables, "", &SourceTable::skipped);
  if (std::cmp_greater(ingested, model::kMaxPipelineTables)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the pipeline selects {} tables, and the limit is {}; divide them among several "
                      "pipelines with --tables",
                      ingested, model::kMaxPipelineTables);
  }
  check_patterns(checked, pipeline, rules);
  check_excluded_tables(checked, pipeline, existing, stored);
  for (const model::TableRule& rule : rules.rules) {
    if (limits_unknown_table(rule, existing, stored, excluded)) check_exposed_column(checked, rule, rules);
  }
  apply_column_rules(checked, rules, stored, excluded);
  if (!checked.problems.empty()) return checked;
  const bool confined = url.kind == model::PipelineSource::kMySql && !url.database.empty();
  STROM_TRY(check_same_source(source, pipeline, confined ? checked.tables.front().name.schema : "",
                              std::move(stored)));
  return checked;
}

model::SourceWarning skipped_warning(const SourceTable& table) {
  return {.code = table.withheld ? "withheld_table" : "skipped_table",
          .message = fmt::format("table {} is skipped", table.name.to_string()),
          .remedy = table.skipped};
}

}  // namespace strom::ingest::database
