#include "http/api/table_bodies.h"

#include "base/display_text.h"
#include "http/api/json_body.h"
#include "model/type_text.h"

namespace strom::http {

namespace {

// Returns a placeholder if the type is invalid.
model::DataType column_type_of(const json::OrderedObject& column) {
  const auto type = model::parse_type(column.nonempty_text("type"));
  if (!type.ok()) {
    column.reject("type", type.error().message);
    return model::DataType::big_int();
  }
  const bool nullable = column.optional_boolean("nullable").value_or(type->nullable);
  if (nullable && !type->nullable) column.reject("nullable", "the type says NOT NULL");
  return type->with_nullable(nullable);
}

model::Column column_of(const json::OrderedObject& fields) {
  model::Column column{fields.nonempty_text("name"), column_type_of(fields), fields.optional_text("comment")};
  if (const auto function = fields.optional_text("aggregate"))
    column.agg_function = model::AggFunction{*function, {}};
  return column;
}

std::optional<model::ColumnPosition> column_position_of(const json::OrderedObject& column) {
  const bool first = column.optional_boolean("first").value_or(false);
  const model::ColumnPosition position{column.optional_text("after")};
  if (first && position.after) column.reject("after", "the column is also to be the first");
  return first || position.after ? std::optional(position) : std::nullopt;
}

model::ModifyColumn modification_of(const json::OrderedObject& column) {
  model::ModifyColumn modify{.name = column.nonempty_text("name"),
                             .comment = column.optional_text("comment"),
                             .position = column_position_of(column)};
  if (column.optional_text("type") || column.optional_boolean("nullable").has_value())
    modify.type = column_type_of(column);
  if (!modify.type && !modify.comment && !modify.position)
    column.reject("name", "nothing to change; expected type, comment, first or after beside it");
  return modify;
}

// Responses show this mask in place of a secret, so a client that sends back what it has read would destroy
// it.
auto table_options_of(const JsonBody& body) {
  auto options = body.settings("options");
  for (const auto& [key, value] : options) {
    if (value != "******") continue;
    body.reject("options", fmt::format("'{}' is the placeholder ****** for a secret; give the real value, or "
                                       "leave the option out",
                                       excerpt(key)));
  }
  return options;
}

Result<model::Schema> new_schema_of(const JsonBody& body) {
  model::SchemaBuilder schema;
  const auto columns =
      body.objects("columns", {"name", "type", "nullable", "comment", "aggregate", "auto_increment"});
  if (columns.empty()) body.reject("columns", "expected at least one column");
  for (const json::OrderedObject& fields : columns) {
    const model::Column column = column_of(fields);
    schema.column(column.name, column.type, column.comment, column.agg_function);
    if (fields.optional_boolean("auto_increment").value_or(false)) schema.auto_increment(column.name);
  }
  if (auto key = body.texts("primary_key"); !key.empty()) schema.primary_key(std::move(key));
  STROM_TRY(body.status());
  return schema.build();
}

}  // namespace

Result<NewTable> parse_new_table(std::string_view json) {
  const JsonBody body(json, {"database", "table", "columns", "primary_key", "partition_keys", "bucket_keys",
                             "bucket_count", "comment", "options", "if_not_exists"});
  model::TablePath path{body.nonempty_text("database"), body.nonempty_text("table")};
  model::Schema schema = STROM_TRY(new_schema_of(body));
  model::TableDescriptor table{.schema = std::move(schema),
                               .comment = body.optional_text("comment"),
                               .partition_keys = body.texts("partition_keys")};
  model::Distribution distribution{.bucket_keys = body.texts("bucket_keys")};
  distribution.bucket_count = body.optional_int32("bucket_count", {.min = 1});
  if (distribution.bucket_count || !distribution.bucket_keys.empty())
    table.distribution = std::move(distribution);
  for (const auto& [key, value] : table_options_of(body)) {
    if (value) (model::is_table_property(key) ? table.properties : table.custom_properties).set(key, *value);
  }
  const bool if_not_exists = body.optional_boolean("if_not_exists").value_or(false);
  STROM_TRY(body.status());
  STROM_TRY(path.validate());
  model::TableDescriptor normalized = STROM_TRY(model::normalize(std::move(table)));
  return NewTable{std::move(path), std::move(normalized), if_not_exists};
}

Result<admin::TableChange> parse_table_change(std::string_view json) {
  const JsonBody body(
      json, {"options", "bucket_count", "add_columns", "rename_columns", "drop_columns", "modify_columns"});
  admin::TableChange change{.bucket_count = body.optional_int32("bucket_count", {.min = 1})};
  for (const auto& [key, value] : table_options_of(body)) change.properties.push_back({key, value});
  change.columns.drop = body.texts("drop_columns");
  for (const json::OrderedObject& column : body.objects("rename_columns", {"from", "to"}))
    change.columns.rename.push_back({column.nonempty_text("from"), column.nonempty_text("to")});
  for (const json::OrderedObject& column :
       body.objects("modify_columns", {"name", "type", "nullable", "comment", "first", "after"}))
    change.columns.modify.push_back(modification_of(column));
  for (const json::OrderedObject& column :
       body.objects("add_columns", {"name", "type", "nullable", "comment", "first", "after"})) {
    change.columns.add.push_back({column_of(column), column_position_of(column)});
    // The coordinator reports this as a server error, as Fluss does.
    if (!change.columns.add.back().column.type.nullable)
      column.reject("type", "an added column must be nullable, because existing rows have no value for it");
  }
  STROM_TRY(body.status());
  if (!change.empty()) return change;
  return make_error(ErrorCode::kInvalidConfig,
                    "nothing to change: specify options, bucket_count, add_columns, rename_columns, "
                    "drop_columns or modify_columns");
}

}  // namespace strom::http
