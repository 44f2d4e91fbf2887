#include "sql/write/write_plan.h"

#include <algorithm>

#include "base/contains.h"
#include "base/display_text.h"
#include "model/aggregate_function.h"
#include "model/names.h"
#include "model/sequence_groups.h"
#include "sql/query_errors.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

namespace {

using model::MergeEngine;
using model::TableInfo;

bool is_auto_increment(const TableInfo& table, size_t position) {
  return model::contains(table.schema.auto_increment_columns(), table.schema.columns()[position].name);
}

Status check_insert(const WritePlan& plan) {
  const auto& columns = plan.table.schema.columns();
  for (size_t i = 0; i < columns.size(); ++i) {
    if (columns[i].type.nullable || contains(plan.given, i) || is_auto_increment(plan.table, i)) continue;
    return make_error(kQueryInvalid, "column {} of {} needs a value, since it is {}", columns[i].name,
                      plan.table.path, contains(plan.key, i) ? "in the primary key" : "NOT NULL");
  }
  const auto groups = STROM_TRY(model::sequence_groups(plan.table.properties, plan.table.schema));
  const Status whole = model::check_whole_groups(groups, plan.table.schema, plan.given);
  return whole.ok() ? whole : Error{kQueryInvalid, whole.error().message};
}

Status check_update(const WritePlan& plan) {
  const TableInfo& table = plan.table;
  if (table.options.merge_engine == MergeEngine::kFirstRow) {
    return make_error(kQueryInvalid, "the rows of {} cannot be updated: its merge engine is first_row",
                      table.path);
  }
  for (const size_t position : plan.given) {
    const std::string& name = table.schema.columns()[position].name;
    if (is_auto_increment(table, position))
      return make_error(kQueryInvalid, "auto-increment column {} cannot be updated", name);
    if (!contains(plan.key, position)) continue;
    return make_error(
        kQueryInvalid,
        "primary key column {} cannot be updated; insert the rows with their new keys, and then "
        "delete the old ones",
        name);
  }
  return {};
}

Status check_delete(const TableInfo& table) {
  using enum model::DeleteBehavior;
  const auto behavior = table.options.delete_behavior.value_or(table.options.merge_engine ? kIgnore : kAllow);
  if (behavior != kAllow) {
    return make_error(kQueryInvalid, "the rows of {} cannot be deleted: its {} is {}", table.path,
                      model::kDeleteBehaviorKey, behavior == kIgnore ? "ignore" : "disable");
  }
  if (table.schema.auto_increment_columns().empty()) return {};
  return make_error(kQueryInvalid,
                    "the rows of {} cannot be deleted: in a table with an auto-increment column, the servers "
                    "would keep them and set their other columns to NULL",
                    table.path);
}

// An aggregation leaves a column alone if the new value is null, unless its function is last_value.
bool null_keeps_value(const WritePlan& plan, const model::Column& column) {
  const auto engine = plan.table.options.merge_engine;
  if (engine != MergeEngine::kAggregation || plan.overwrite) return engine == MergeEngine::kFirstRow;
  const auto aggregate = model::aggregate_of(column);
  return aggregate.ok() && aggregate->kind != model::AggregateKind::kLastValue;
}

void keep_other_columns(WritePlan& plan) {
  const TableInfo& table = plan.table;
  const auto& columns = table.schema.columns();
  const auto engine = table.options.merge_engine;
  bool takes_partial = !engine || engine == MergeEngine::kAggregation;
  bool omits = false;
  for (size_t i = 0; i < columns.size(); ++i) {
    if (is_auto_increment(table, i)) continue;
    takes_partial = takes_partial && (columns[i].type.nullable || contains(plan.key, i));
    if (contains(plan.given, i)) {
      plan.partial.push_back(columns[i].name);
      continue;
    }
    omits = true;
    if (!null_keeps_value(plan, columns[i])) plan.copied.push_back(i);
  }
  if (takes_partial) plan.copied.clear();
  if (!takes_partial || !omits) plan.partial.clear();
}

}  // namespace

Result<WritePlan> WritePlan::make(TableInfo table, Action action, std::vector<size_t> given) {
  if (table.is_topic())
    return make_error(kQueryInvalid, "{} is a Kafka topic, which only Kafka clients can write", table.path);
  if (action != Action::kInsert && !table.has_primary_key()) {
    return make_error(kQueryInvalid,
                      "{} has no primary key and is append-only; its rows cannot be updated, but INSERT "
                      "OVERWRITE replaces them",
                      table.path);
  }
  WritePlan plan{.table = std::move(table), .action = action, .given = std::move(given)};
  for (const std::string& name : plan.table.schema.primary_key())
    plan.key.push_back(plan.table.schema.index_of(name).value());
  if (action == Action::kInsert) STROM_TRY(check_insert(plan));
  if (action == Action::kUpdate) STROM_TRY(check_update(plan));
  if (action == Action::kDelete) STROM_TRY(check_delete(plan.table));
  if (action != Action::kInsert) plan.given.insert(plan.given.begin(), plan.key.begin(), plan.key.end());
  plan.overwrite =
      action == Action::kUpdate && (plan.table.options.merge_engine == MergeEngine::kAggregation ||
                                    plan.table.properties.contains(model::kSequenceGroupsKey));
  if (plan.table.has_primary_key() && action != Action::kDelete) keep_other_columns(plan);
  return plan;
}

Result<size_t> find_sql_column(const std::vector<model::Column>& columns, const std::string& name) {
  const auto exact = std::ranges::find(columns, name, &model::Column::name);
  if (exact != columns.end()) return static_cast<size_t>(exact - columns.begin());
  std::vector<std::string> names;
  std::ranges::transform(columns, std::back_inserter(names), &model::Column::name);
  if (const auto found = STROM_TRY(find_name(names, name)))
    return static_cast<size_t>(std::ranges::find(names, *found) - names.begin());
  return make_error(kQueryInvalid, "column '{}' not found; valid columns: {}", excerpt(name),
                    excerpt(fmt::format("{}", fmt::join(names, ", ")), 400));
}

Result<std::vector<size_t>> find_sql_columns(const std::vector<model::Column>& columns,
                                             const std::vector<std::string>& names) {
  std::vector<size_t> positions;
  const std::vector<std::string> sql_names = sql_column_names(columns);
  for (const std::string& name : names) {
    auto position = static_cast<size_t>(std::ranges::find(sql_names, name) - sql_names.begin());
    if (position == columns.size()) position = STROM_TRY(find_sql_column(columns, name));
    if (contains(positions, position))
      return make_error(kQueryInvalid, "duplicate column '{}'", excerpt(name));
    positions.push_back(position);
  }
  return positions;
}

}  // namespace strom::sql
