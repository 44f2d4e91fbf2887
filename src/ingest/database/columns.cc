#include "ingest/database/columns.h"

#include <algorithm>

#include "base/display_text.h"
#include "ingest/target.h"
#include "model/schema_mapping.h"
#include "text/value_text.h"

namespace strom::ingest::database {

namespace {

const SourceColumn* find_column(const SourceTable& table, const std::string& name) {
  const auto found = std::ranges::find(table.columns, name, &SourceColumn::name);
  return found == table.columns.end() ? nullptr : &*found;
}

// Checks that `table` has this column, with the same type or a wider one.
Status check_kept(const SourceTable& table, const std::string& name, const model::DataType& type) {
  const SourceColumn* now = find_column(table, name);
  if (now == nullptr)
    return make_error(kTableBroken, "column '{}' was dropped or renamed in the source", name);
  if (model::same_value_type(type, now->type) || model::is_widening(type, now->type)) return {};
  return make_error(kTableBroken, "column '{}' changed from {} to {} in the source", name,
                    type.with_nullable(true), now->type);
}

}  // namespace

Result<model::Schema> target_schema(const SourceTable& table) {
  model::SchemaBuilder builder;
  for (const SourceColumn& column : table.columns) builder.column(column.name, column.type);
  std::vector<std::string> key;
  key.reserve(table.key.size());
  for (const size_t column : table.key) key.push_back(table.columns[column].name);
  return builder.primary_key(std::move(key)).build();
}

Status check_same_key(const model::Schema& schema, const SourceTable& table) {
  std::vector<std::string> ours = schema.primary_key();
  for (std::string& name : ours) name += " " + schema.find(name)->type.with_nullable(true).to_string();
  std::vector<std::string> theirs;
  theirs.reserve(table.key.size());
  for (const size_t i : table.key)
    theirs.push_back(fmt::format("{} {}", table.columns[i].name, table.columns[i].type));
  if (std::ranges::is_permutation(ours, theirs)) return {};
  return make_error(kTableBroken, "the primary key is ({}) in the source, but ({}) in the target",
                    fmt::join(theirs, ", "), fmt::join(ours, ", "));
}

Result<model::ColumnChanges> changes_to_follow(const model::Schema& schema, const SourceTable& table) {
  STROM_TRY(check_same_key(schema, table));
  for (const model::Column& column : schema.columns()) STROM_TRY(check_kept(table, column.name, column.type));
  for (const SourceColumn& column : table.columns) {
    if (column.has_default && schema.find(column.name) == nullptr) {
      return make_error(kTableBroken,
                        "column '{}' was added with a default, and the source's log does not have its values "
                        "in existing rows",
                        column.name);
    }
  }
  return changes_to_hold(schema, STROM_TRY(target_schema(table)).columns());
}

std::vector<std::string> obsolete_columns(const model::Schema& schema, const SourceTable& table) {
  std::vector<std::string> names;
  for (const model::Column& column : schema.columns()) {
    if (std::ranges::count(schema.primary_key(), column.name) > 0) continue;
    if (!column.type.nullable || !check_kept(table, column.name, column.type).ok())
      names.push_back(column.name);
  }
  return names;
}

Status check_succession(const SourceTable& earlier, const SourceTable& later) {
  for (const SourceColumn& column : earlier.columns) STROM_TRY(check_kept(later, column.name, column.type));
  return {};
}

Result<RowMapper> RowMapper::make(const SourceTable& table, const model::Schema& schema) {
  if (!table.key.empty()) STROM_TRY(check_same_key(schema, table));
  RowMapper mapper;
  mapper.width_ = schema.columns().size();
  for (size_t i = 0; i < table.columns.size(); ++i) {
    const SourceColumn& column = table.columns[i];
    const std::optional<size_t> target = schema.index_of(column.name);
    if (!target)
      return make_error(kTableBroken, "column '{}' was dropped or renamed in the source", column.name);
    const model::DataType& type = schema.columns()[*target].type;
    if (model::is_widening(column.type, type)) {
      mapper.widened_.emplace_back(i, type);
    } else if (!model::same_value_type(column.type, type)) {
      return make_error(kTableBroken, "column '{}' is {} in the source's log, but {} in the target",
                        column.name, column.type, type);
    }
    mapper.targets_.push_back(*target);
    mapper.in_order_ = mapper.in_order_ && *target == i;
    if (std::ranges::count(schema.primary_key(), column.name) > 0) mapper.key_.push_back(i);
  }
  if (mapper.key_.size() != schema.primary_key().size())
    return make_error(kTableBroken, "the source's log lacks a column of the primary key");
  return mapper;
}

void RowMapper::convert(format::RowValue& row) const {
  STROM_CHECK(row.fields.size() == targets_.size(), "a source row has a value for each column");
  for (const auto& [column, type] : widened_) widen(row.fields[column], type);
  if (in_order_) return row.fields.resize(width_);
  std::vector<format::Value> fields(width_);
  for (size_t i = 0; i < targets_.size(); ++i) fields[targets_[i]] = std::move(row.fields[i]);
  row.fields = std::move(fields);
}

std::vector<int32_t> RowMapper::changed_columns(const SourceRow& row) const {
  std::vector<int32_t> columns;
  for (size_t target = 0; target < width_; ++target) {
    if (std::ranges::none_of(row.unchanged, [&](size_t column) { return targets_[column] == target; }))
      columns.push_back(static_cast<int32_t>(target));
  }
  return columns;
}

bool RowMapper::is_key(size_t column) const { return std::ranges::count(key_, column) > 0; }

bool RowMapper::same_key(const format::RowValue& a, const format::RowValue& b) const {
  return std::ranges::all_of(key_, [&](size_t column) { return a.fields[column] == b.fields[column]; });
}

std::string key_text(const format::RowValue& row, const model::Schema& schema) {
  std::string result;
  for (const std::string& name : schema.primary_key()) {
    const size_t column = *schema.index_of(name);
    const format::Value& value = row.fields[column];
    result +=
        fmt::format("{}{}={}", result.empty() ? "" : ", ", name,
                    value.is_null() ? "?" : excerpt(text::value_text(value, schema.columns()[column].type)));
  }
  return result;
}

}  // namespace strom::ingest::database
