#include "sql/write/show_create.h"

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/options_dynamic.h"
#include "model/logical_type.h"
#include "model/mirror_guard.h"
#include "model/option_traits.h"
#include "sql/sql_tokens.h"

namespace strom::sql {

namespace {

std::string name_list_text(const std::vector<std::string>& names) {
  std::vector<std::string> quoted;
  quoted.reserve(names.size());
  for (const std::string& name : names) quoted.push_back(quoted_name(name));
  return fmt::format("({})", fmt::join(quoted, ", "));
}

// DataType::to_string() puts the names of fields in backquotes, which SQL does not know.
std::string sql_type_text(const model::DataType& type) {
  using enum model::TypeRoot;
  if (type.root != kArray && type.root != kMap && type.root != kRow) return type.to_string();
  std::vector<std::string> members;
  members.reserve(type.children.size() + type.fields.size());
  for (const model::DataType& child : type.children) members.push_back(sql_type_text(child));
  for (const model::DataField& field : type.fields) {
    members.push_back(fmt::format("{} {}{}", quoted_name(field.name), sql_type_text(field.type),
                                  field.description ? " " + string_literal(*field.description) : ""));
  }
  const std::string_view name = type.root == kArray ? "ARRAY" : type.root == kMap ? "MAP" : "ROW";
  return fmt::format("{}<{}>{}", name, fmt::join(members, ", "), type.nullable ? "" : " NOT NULL");
}

std::vector<std::string> table_elements(const model::Schema& schema) {
  std::vector<std::string> elements;
  for (const model::Column& column : schema.columns()) {
    elements.push_back(
        fmt::format("{} {}{}{}", quoted_name(column.name), sql_type_text(column.type),
                    contains(schema.auto_increment_columns(), column.name) ? " AUTO_INCREMENT" : "",
                    column.comment ? " COMMENT " + string_literal(*column.comment) : ""));
  }
  if (schema.has_primary_key()) elements.push_back("PRIMARY KEY " + name_list_text(schema.primary_key()));
  return elements;
}

// The servers add these, or other clauses express them.
bool is_derived_option(std::string_view key) {
  return model::option_traits(key).internal || key == "bucket.num" || key == "bucket.key" ||
         key == "auto-increment.fields" || model::is_pipeline_property(key) ||
         key == model::kIngestReadOnlyKey;
}

int32_t nested_field_count(const model::DataType& type) {
  auto count = static_cast<int32_t>(type.fields.size());
  for (const model::DataType& child : type.children) count += nested_field_count(child);
  for (const model::DataField& field : type.fields) count += nested_field_count(field.type);
  return count;
}

std::vector<std::string> option_entries(const model::TableInfo& table) {
  std::map<std::string, std::string> options;
  for (const model::Properties* properties : {&table.properties, &table.custom_properties}) {
    for (const auto& [key, value] : *properties) {
      if (!is_derived_option(key))
        options[key] = is_secret_property(key, value) ? redacted_value(key, value) : value;
    }
  }
  int32_t next_id = 0;  // in the table that the statement creates
  for (const model::Column& column : table.schema.columns()) {
    const int32_t id = std::exchange(next_id, next_id + 1 + nested_field_count(column.type));
    if (const model::LogicalTypePtr type =
            table.options.logical_types ? model::logical_type_of(table, column) : nullptr)
      options[model::logical_type_key(id)] = type->to_json();
    if (!column.agg_function) continue;
    options[fmt::format("fields.{}.agg", column.name)] = column.agg_function->type;
    for (const auto& [key, value] : column.agg_function->parameters)
      options[fmt::format("fields.{}.{}.{}", column.name, column.agg_function->type, key)] = value;
  }
  std::vector<std::string> entries;
  entries.reserve(options.size());
  for (const auto& [key, value] : options)
    entries.push_back(string_literal(key) + " = " + string_literal(value));
  return entries;
}

}  // namespace

std::string create_statement_of(const model::TableInfo& table) {
  std::string text =
      fmt::format("CREATE TABLE {} (\n  {}\n)", quoted_name(SqlName{table.path.database, table.path.table}),
                  fmt::join(table_elements(table.schema), ",\n  "));
  if (table.comment) text += "\nCOMMENT " + string_literal(*table.comment);
  if (table.is_partitioned()) text += "\nPARTITIONED BY " + name_list_text(table.partition_keys);
  text += fmt::format("\nDISTRIBUTED {}INTO {} BUCKETS",
                      table.has_bucket_key() ? "BY " + name_list_text(table.bucket_keys) + " " : "",
                      table.bucket_count);
  const std::vector<std::string> options = option_entries(table);
  if (!options.empty()) text += fmt::format("\nWITH (\n  {}\n)", fmt::join(options, ",\n  "));
  return text;
}

}  // namespace strom::sql
