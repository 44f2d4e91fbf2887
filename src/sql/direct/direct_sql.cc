#include "sql/direct/direct_sql.h"

#include <algorithm>

#include <arrow/type.h>
#include <fmt/ranges.h>

#include "sql/direct/column_sql.h"

namespace strom::sql {

namespace {

using PublishStream = std::function<std::string(DirectStream)>;

// The options override what DuckDB would guess from paths, and settings that the user may have changed.
std::string parquet_call(const FileBranch& branch) {
  std::vector<std::string> paths;
  paths.reserve(branch.files.size());
  for (const DirectFile& file : branch.files) paths.push_back(file.local_path);
  return fmt::format(
      "system.main.read_parquet({}, hive_partitioning = false, binary_as_string = false, can_have_nan = "
      "true)",
      list_literal(paths));
}

std::string group_expression(const FileBranch& branch) {
  std::vector<int64_t> groups;
  groups.reserve(branch.files.size());
  for (const DirectFile& file : branch.files)
    groups.push_back(file.group ? static_cast<int64_t>(*file.group) : -1);
  return fmt::format("([{}]::INTEGER[])[{}.file_index::BIGINT + 1]", fmt::join(groups, ", "), kFileAlias);
}

// Strings are compared as bytes, because the user may have set a default collation.
std::string key_condition(const model::TableInfo& table) {
  std::string condition = "s.g = k.g";
  const std::vector<std::string> key = query::bucket_local_key(table);
  for (size_t i = 0; i < key.size(); ++i) {
    const size_t column = table.schema.index_of(key[i]).value();
    const bool is_text =
        columnar::arrow_type(table.schema.columns()[column].type)->id() == arrow::Type::STRING;
    condition +=
        fmt::format(" AND {0}(s.c{1}) = {0}(k.k{2})", is_text ? "system.main.encode" : "", column, i);
  }
  return condition;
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
  return std::ranges::any_of(plan.branches,
                             [](const FileBranch& branch) { return branch.files.size() == 1; }) &&
         std::ranges::any_of(plan.request.table.schema.columns(), has_floating_point, &model::Column::type);
}

std::string branch_query(const DirectContext& context, const FileBranch& branch,
                         const PublishStream& publish) {
  std::vector<std::string> inner;
  std::vector<std::string> outer;
  for (size_t i = 0; i < branch.expressions.size(); ++i) {
    inner.push_back(fmt::format("{} AS c{}", branch.expressions[i], i));
    outer.push_back(fmt::format("s.c{}", i));
  }
  std::string joins;
  if (std::ranges::any_of(branch.files, [](const DirectFile& file) { return file.group.has_value(); })) {
    inner.push_back(group_expression(branch) + " AS g");
    joins += fmt::format(" ANTI JOIN {} AS k ON {}", publish(key_stream(context, branch)),
                         key_condition(context.plan->request.table));
  }
  if (std::ranges::any_of(branch.files,
                          [](const DirectFile& file) { return file.file->deleted_rows != nullptr; })) {
    inner.push_back(fmt::format("{0}.file_index::BIGINT AS f, {0}.file_row_number AS n", kFileAlias));
    joins += fmt::format(" ANTI JOIN {} AS d ON s.f = d.f AND s.n = d.n",
                         publish(position_stream(context, branch)));
  }
  const std::string where =
      branch.conditions.empty() ? "" : fmt::format(" WHERE {}", fmt::join(branch.conditions, " AND "));
  return fmt::format("SELECT true AS counted, {} FROM (SELECT {} FROM {} AS {}{}) AS s{}",
                     fmt::join(outer, ", "), fmt::join(inner, ", "), parquet_call(branch), kFileAlias, where,
                     joins);
}

}  // namespace

// A query that needs no column still reads the first one of a union, so that is a constant.
std::string direct_query(const DirectContext& context, const PublishStream& publish) {
  const DirectPlan& plan = *context.plan;
  std::vector<std::string> queries;
  queries.reserve(plan.branches.size() + 1);
  for (const FileBranch& branch : plan.branches) queries.push_back(branch_query(context, branch, publish));
  if (!plan.rest.empty() || needs_union(plan))
    queries.push_back("SELECT true, * FROM " + publish(rest_stream(context)));
  std::vector<std::string> columns;
  for (const model::Column& column : plan.request.table.schema.columns())
    columns.push_back(fmt::format("u.c{} AS {}", columns.size(), quoted_name(column.name)));
  return fmt::format("SELECT {} FROM ({}) AS u", fmt::join(columns, ", "), fmt::join(queries, " UNION ALL "));
}

}  // namespace strom::sql
