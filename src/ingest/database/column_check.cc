#include "ingest/database/column_check.h"

#include <charconv>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/shell_word.h"
#include "ingest/names.h"

namespace strom::ingest::database {

namespace {

// Keeps a declared scale, unless that leaves too few digits before the point.
model::DataType suggested_decimal(const SourceColumn& column) {
  constexpr int kDefaultScale = 15;
  constexpr int kMaxScale = 30;
  const std::string_view type = column.source_type;
  int scale = type.contains('(') ? 0 : kDefaultScale;
  if (const size_t comma = type.find(','); comma != std::string_view::npos)
    std::from_chars(type.begin() + comma + 1, type.end(), scale);
  const auto decimal =
      model::DataType::decimal(format::kMaxDecimalPrecision, std::clamp(scale, 0, kMaxScale));
  return column.type.is_nested() ? model::DataType::array(decimal) : decimal;
}

// Returns why a column does not get the type of its rule, or an empty string.
std::string type_obstacle(const SourceTable& table, size_t i, const model::PipelineRules& rules) {
  const SourceColumn& column = table.columns[i];
  const auto type = rules.column_type(in_rules(table.name), column.name);
  if (!type || can_have_type(table, i, *type)) return "";
  return fmt::format("--column-type cannot convert column '{}' of {} from {} to {}; {}", column.name,
                     table.name.to_string(), column.type, *type,
                     std::ranges::count(table.key, i) > 0
                         ? "a key column can only become a wider integer or DECIMAL"
                         : "valid conversions: a number or STRING to a number, an integer to BOOLEAN, a time "
                           "to a finer one, anything to STRING");
}

bool has_column_for(const model::TableRule& rule, const SourceTable& table) {
  return std::ranges::any_of(table.columns, [&](const SourceColumn& column) {
    return rule.matches(in_rules(table.name), column.name);
  });
}

void check_column_rule(const model::TableRule& rule, const std::vector<SourceTable>& tables,
                       const State& stored, const ExcludedColumns& excluded, SourceFindings& findings) {
  bool matched = false;
  for (const SourceTable& table : tables) {
    if (!rule.matches(in_rules(table.name))) {
      const auto entry = excluded.entries().find(table.name);
      matched = matched || (rule.limits_columns() && entry != excluded.entries().end() &&
                            entry->second.exclusions.is_subject_to(rule, table.name));
      continue;
    }
    const bool excludes = rule.flag == model::pipeline_setting::kExcludeColumns;
    if (has_column_for(rule, table) || (excludes && excluded.of(table).has_seen(rule))) {
      matched = true;
    } else if (names_one_column(rule) && (excludes || stored.tables.empty()) && !table.columns.empty()) {
      constexpr size_t kMaxListBytes = 300;
      std::string names;
      for (const SourceColumn& column : table.columns) names += (names.empty() ? "" : ", ") + column.name;
      findings.problems.push_back(fmt::format("--{} '{}' names no column of {}; valid columns: {}", rule.flag,
                                              rule.text, table.name.to_string(),
                                              excerpt(names, kMaxListBytes)));
      return;
    }
  }
  if (matched) return;
  findings.warnings.push_back({.code = "unmatched_pattern",
                               .message = fmt::format("--{} '{}' matches no column", rule.flag, rule.text)});
}

// Names the columns whose collation has rules that SQL does not follow.
std::optional<model::SourceWarning> collation_note(const SourceTable& table) {
  std::vector<std::string_view> names;
  for (const SourceColumn& column : table.columns) {
    if (column.logical && model::Collation::named(column.logical->collation).is_approximate)
      names.push_back(column.name);
  }
  if (names.empty()) return std::nullopt;
  return model::SourceWarning{
      .code = "approximate_collation",
      .message =
          fmt::format("SQL compares these columns of {} without the rules of their collation's language: {}",
                      table.name.to_string(), excerpt(fmt::format("{}", fmt::join(names, ", ")), 300))};
}

}  // namespace

std::string column_argument(const SourceName& table, std::string_view column, std::string_view suffix) {
  return single_quoted(fmt::format("{}.{}.{}{}", model::quote_in_rule(table.schema),
                                   model::quote_in_rule(table.table), model::quote_in_rule(column), suffix));
}

SourceFindings check_column_rules(std::vector<SourceTable>& tables, const model::PipelineRules& rules,
                                  const State& stored, const ExcludedColumns& excluded) {
  SourceFindings findings;
  for (const model::TableRule& rule : rules.rules) {
    if (!rule.column.empty()) check_column_rule(rule, tables, stored, excluded, findings);
  }
  for (SourceTable& table : tables) {
    const auto known = std::ranges::find(stored.tables, table.name, &TableState::name);
    Exclusions exclusions = known == stored.tables.end() ? Exclusions() : known->columns.exclusions;
    exclusions.follow(table, rules, excluded.of(table));
    const std::string problem = table.problem;
    table = exclusions.visible(std::move(table));
    if (table.problem != problem) findings.problems.push_back(std::exchange(table.problem, problem));
    for (size_t i = 0; i < table.columns.size(); ++i) {
      if (std::string obstacle = type_obstacle(table, i, rules); !obstacle.empty())
        findings.problems.push_back(std::move(obstacle));
    }
  }
  return findings;
}

std::vector<model::SourceWarning> column_notes(const SourceTable& table, const model::PipelineRules& rules) {
  std::vector<model::SourceWarning> notes;
  const std::vector<std::string> names = target_names(table, {});
  for (size_t i = 0; i < names.size(); ++i) {
    const SourceColumn& column = table.columns[i];
    if (names[i] != column.name) {
      notes.push_back(
          {.code = "renamed_column",
           .message = fmt::format("column '{}' of {} becomes '{}', because Strom or a lake refuses its name",
                                  column.name, table.name.to_string(), names[i])});
    }
    if (!column.number_as_string || rules.column_type(in_rules(table.name), column.name)) continue;
    notes.push_back(
        {.code = "number_as_string",
         .message = fmt::format("column '{}' of {} is {} and becomes {}, which sorts as text in the lake",
                                column.name, table.name.to_string(), column.source_type, column.type)});
    if (const model::DataType type = suggested_decimal(column); can_have_type(table, i, type)) {
      std::string suffix = "=" + type.to_string();
      std::erase(suffix, ' ');
      notes.back().remedy = "add --column-type " + column_argument(table.name, column.name, suffix);
    }
  }
  if (auto note = collation_note(table)) notes.push_back(*std::move(note));
  return notes;
}

std::vector<model::SourceWarning> column_warnings(const SourceTable& table, const Exclusions& exclusions,
                                                  const model::PipelineRules& rules,
                                                  std::string_view pipeline) {
  std::vector<model::SourceWarning> warnings;
  if (!exclusions.unmatched.empty()) {
    warnings.push_back(
        {.code = "withheld_column",
         .message =
             fmt::format("only the key of {} is mirrored, because --exclude-columns '{}' names none of "
                         "its columns, and that column may have been renamed",
                         table.name.to_string(), exclusions.unmatched),
         .remedy = fmt::format("run `strom ingest alter {} --remove-rule {}`, with --exclude-columns for the "
                               "column's present name if it has one",
                               pipeline, single_quoted("exclude-columns:" + exclusions.unmatched)),
         .urgent = true});
  }
  for (size_t i = 0; i < table.columns.size(); ++i) {
    const SourceColumn& column = table.columns[i];
    const HiddenColumn* hidden = exclusions.find(column.name);
    if (hidden == nullptr) {
      if (std::string obstacle = type_obstacle(table, i, rules); !obstacle.empty())
        warnings.push_back({.code = "column_type_ignored", .message = std::move(obstacle)});
      continue;
    }
    if (rules.excludes(in_rules(table.name), column.name)) continue;
    warnings.push_back(
        {.code = "withheld_column",
         .message = fmt::format("column '{}' of {} is left out, because it {} the excluded column '{}' of {}",
                                column.name, table.name.to_string(), hidden->certain ? "was" : "may be",
                                hidden->origin, hidden->origin_table.to_string()),
         .remedy =
             fmt::format("to confirm that, run `strom ingest alter {0} --exclude-columns {1}`; to mirror "
                         "it, {3}run `strom ingest alter {0} --column-type {2}`",
                         pipeline, column_argument(table.name, column.name),
                         column_argument(table.name, column.name, "=" + column.type.to_string()),
                         hidden->typed ? "remove its --column-type rule, sync, and " : ""),
         .urgent = !hidden->certain});
  }
  return warnings;
}

}  // namespace strom::ingest::database
