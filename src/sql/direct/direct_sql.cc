#include "sql/direct/direct_sql.h"

#include <algorithm>

#include <arrow/type.h>
#include <fmt/ranges.h>

#include "sql/direct/column_sql.h"

namespace strom::sql {

namespace {

// The options override what DuckDB would guess from paths, and settings that the user may have changed.
std::string parquet_call(const FileBranch& branch) {
  std::vector<std::string> paths;
  paths.reserve(branch.files.size() + 1);
  for (const DirectFile& file : branch.files) paths.push_back(file.local_path);
  if (!branch.tail_path.empty()) paths.push_back(branch.tail_path);
  return fmt::format(
      "system.main.read_parquet({}, hive_partitioning = false, binary_as_string = false, can_have_nan = "
      "true)",
      list_literal(paths));
}

// The call always names two virtual columns. DuckDB would push a filter on one into the scan, where it breaks
// the plan of a top-N query.
std::string visible_call(const DirectPlan& plan, const FileBranch& branch, const DirectRegistry& registry) {
  RowFilter filter;
  for (const DirectFile& file : branch.files) filter.files.push_back({file.changed_keys, file.deleted});
  std::string keys;
  if (std::ranges::any_of(branch.files,
                          [](const DirectFile& file) { return file.changed_keys != nullptr; })) {
    const model::TableInfo& table = plan.request.table;
    for (const std::string& name : scan::bucket_local_key(table)) {
      const size_t index = table.schema.index_of(name).value();
      const model::DataType& type = table.schema.columns()[index].type;
      // DuckDB stores only the widest decimals as Arrow does.
      const bool widens = type.root == model::TypeRoot::kDecimal;
      filter.key.push_back({columnar::arrow_type(type),
                            widens ? fmt::format("DECIMAL(38,{})", type.scale) : plan.types[index]});
      keys += fmt::format(", CAST({} AS {})", branch.expressions[index], filter.key.back().duckdb_type);
    }
  }
  return fmt::format("system.main.{0}('{1}', {2}.file_index, {2}.file_row_number{3})", kVisibleFunction,
                     registry.add_filter(std::move(filter)), kFileAlias, keys);
}

bool has_floating_point(const model::DataType& type) {
  return type.root == model::TypeRoot::kFloat || type.root == model::TypeRoot::kDouble ||
         std::ranges::any_of(type.children, has_floating_point) ||
         std::ranges::any_of(type.fields, has_floating_point, &model::DataField::type);
}

// DuckDB takes min() and max() of a single file from its statistics, but those of floating-point numbers are
// only bounds: can_have_nan makes the upper one NaN, and Parquet stores a lower one of 0 as -0. A union, even
// with an empty stream, makes DuckDB read the values. Filters still skip row groups.
bool needs_union(const DirectPlan& plan) {
  return std::ranges::any_of(
             plan.branches,
             [](const FileBranch& branch) { return branch.files.size() == 1 && branch.tail_path.empty(); }) &&
         std::ranges::any_of(plan.request.table.schema.columns(), has_floating_point, &model::Column::type);
}

// Returns what follows SELECT. DuckDB parses it for every use of the table, so it is kept short.
std::string branch_query(const DirectPlan& plan, const FileBranch& branch, const DirectRegistry& registry) {
  std::vector<std::string> columns = branch.expressions;
  for (size_t i = 0; i < columns.size(); ++i) {
    const std::string name = quoted_name(plan.request.table.schema.columns()[i].name);
    if (columns[i] != fmt::format("{}.{}", kFileAlias, name)) columns[i] += " AS " + name;
  }
  std::vector<std::string> conditions = branch.conditions;
  if (std::ranges::any_of(branch.files,
                          [](const DirectFile& file) { return file.changed_keys || file.deleted; }))
    conditions.push_back(visible_call(plan, branch, registry));
  return fmt::format("{} FROM {} AS {}{}{}", fmt::join(columns, ", "), parquet_call(branch), kFileAlias,
                     conditions.empty() ? "" : " WHERE ", fmt::join(conditions, " AND "));
}

}  // namespace

std::string direct_query(const DirectContext& context, const DirectRegistry& registry) {
  const DirectPlan& plan = *context.plan;
  std::vector<std::string> queries;
  queries.reserve(plan.branches.size() + 1);
  for (const FileBranch& branch : plan.branches) queries.push_back(branch_query(plan, branch, registry));
  if (!plan.rest.empty() || needs_union(plan)) {
    queries.push_back(fmt::format("* FROM system.main.{}('{}')", kStreamFunction,
                                  registry.add_stream(rest_stream(context))));
  }
  if (queries.size() == 1) return "SELECT " + queries.front();
  // A query that needs no column still reads the first one of a union, so that is a constant.
  std::vector<std::string> names = sql_column_names(plan.request.table.schema.columns());
  names.emplace_back("counted");
  return fmt::format("SELECT * EXCLUDE ({0}) FROM (SELECT true AS {0}, {1})",
                     quoted_name(distinct_names(std::move(names)).back()),
                     fmt::join(queries, " UNION ALL SELECT true, "));
}

}  // namespace strom::sql
