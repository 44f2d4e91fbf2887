#include "client/row_mapping.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "format/row/row_converter.h"

namespace strom::client {

namespace {

Status add_compared(const format::Predicate& filter, const model::TableInfo& table,
                    std::vector<int32_t>& to) {
  if (const auto* test = std::get_if<format::Comparison>(&filter.node)) {
    const auto& columns = table.schema.columns();
    if (!test->column || *test->column >= columns.size() || columns[*test->column].type != test->type) {
      return make_error(
          ErrorCode::kInvalidColumnProjection,
          "the filter does not match the schema of table {}: rebuild it with the current schema", table.path);
    }
    to.push_back(static_cast<int32_t>(*test->column));
    return {};
  }
  const auto* all = std::get_if<format::AllOf>(&filter.node);
  for (const auto& part : all != nullptr ? all->parts : std::get<format::AnyOf>(filter.node).parts) {
    STROM_TRY(add_compared(part, table, to));
  }
  return {};
}

}  // namespace

std::optional<format::RowValue> RowMapping::apply(const format::RowValue& row) const {
  if (filter && !filter->matches(row)) return std::nullopt;
  format::RowValue chosen;
  chosen.fields.reserve(sources.size());
  for (const auto& source : sources) {
    chosen.fields.push_back(source ? row.fields[*source] : format::Value());
  }
  for (const auto& [index, type] : widened)
    chosen.fields[index] = format::widen_value(std::move(chosen.fields[index]), type);
  return chosen;
}

RowMapping map_rows(const model::Schema& stored, const std::vector<model::Column>& wanted,
                    model::LogFormat format) {
  const auto& columns = stored.columns();
  RowMapping mapping{.format = format, .stored = stored.row_type()};
  for (const model::Column& column : wanted) {
    const auto found = std::ranges::find(columns, column.id, &model::Column::id);
    auto& source = mapping.sources.emplace_back();
    if (found == columns.end()) continue;
    source = static_cast<size_t>(found - columns.begin());
    if (model::is_widening(found->type, column.type))
      mapping.widened.emplace_back(mapping.sources.size() - 1, column.type);
  }
  return mapping;
}

Status check_readable(const model::Schema& stored, const std::vector<model::Column>& wanted) {
  std::vector<model::DataField> fields;
  fields.reserve(wanted.size());
  for (const model::Column& column : wanted)
    fields.push_back({.name = column.name, .type = column.type, .id = column.id});
  STROM_TRY(model::map_columns(stored.row_type(), model::DataType::row(std::move(fields))));
  return {};
}

Result<std::vector<model::Column>> columns_of(const model::TableInfo& table,
                                              const std::vector<std::string>& names) {
  const auto& all = table.schema.columns();
  if (names.empty()) return all;
  std::vector<model::Column> chosen;
  for (const std::string& name : names) {
    if (const model::Column* column = table.schema.find(name)) {
      chosen.push_back(*column);
      continue;
    }
    std::vector<std::string_view> known;
    for (const model::Column& column : all) known.push_back(column.name);
    return make_error(ErrorCode::kInvalidColumnProjection, "table {} has no column '{}'; valid columns: {}",
                      table.path, name, fmt::join(known, ", "));
  }
  return chosen;
}

Result<std::vector<int32_t>> compared_columns(const format::Predicate& filter,
                                              const model::TableInfo& table) {
  std::vector<int32_t> columns;
  STROM_TRY(add_compared(filter, table, columns));
  return columns;
}

}  // namespace strom::client
