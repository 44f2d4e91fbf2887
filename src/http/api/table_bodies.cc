#include "http/api/table_bodies.h"

#include "http/api/json_body.h"
#include "model/type_text.h"

namespace strom::http {

namespace {

// Returns a placeholder if the type is invalid.
model::DataType column_type_of(const JsonBody& column) {
  const auto type = model::parse_type(column.required_text("type"));
  if (!type.ok()) {
    column.reject("type", type.error().message);
    return model::DataType::big_int();
  }
  const bool nullable = column.flag("nullable").value_or(type->nullable);
  if (nullable && !type->nullable) column.reject("nullable", "the type says NOT NULL");
  return type->with_nullable(nullable);
}

model::Column column_of(const JsonBody& fields) {
  model::Column column{fields.required_text("name"), column_type_of(fields), fields.text("comment")};
  if (const auto function = fields.text("aggregate")) column.agg_function = model::AggFunction{*function, {}};
  return column;
}

std::optional<model::ColumnPosition> column_position_of(const JsonBody& column) {
  const bool first = column.flag("first").value_or(false);
  const model::ColumnPosition position{column.text("after")};
  if (first && position.after) column.reject("after", "the column is also to be the first");
  return first || position.after ? std::optional(position) : std::nullopt;
}

model::ModifyColumn modification_of(const JsonBody& column) {
  model::ModifyColumn modify{.name = column.required_text("name"),
                             .comment = column.text("comment"),
                             .position = column_position_of(column)};
  if (column.text("type") || column.flag("nullable").has_value()) modify.type = column_type_of(column);
  if (!modify.type && !modify.comment && !modify.position)
    column.reject("name", "nothing to change; expected type, comment, first or after beside it");
  return modify;
}

Result<model::Schema> new_schema_of(const JsonBody& body) {
  model::SchemaBuilder schema;
  const auto columns =
      body.objects("columns", {"name", "type", "nullable", "comment", "aggregate", "auto_increment"});
  if (columns.empty()) body.reject("columns", "expected at least one column");
  for (const JsonBody& fields : columns) {
    const model::Column column = column_of(fields);
    schema.column(column.name, column.type, column.comment, column.agg_function);
    if (fields.flag("auto_increment").value_or(false)) schema.auto_increment(column.name);
  }
  if (auto key = body.texts("primary_key"); !key.empty()) schema.primary_key(std::move(key));
  STROM_TRY(body.status());
  return schema.build();
}

}  // namespace

Result<NewTable> parse_new_table(std::string_view json) {
  const JsonBody body(json, {"database", "table", "columns", "primary_key", "partition_keys", "bucket_keys",
                             "bucket_count", "comment", "options", "if_not_exists"});
  model::TablePath path{body.required_text("database"), body.required_text("table")};
  model::Schema schema = STROM_TRY(new_schema_of(body));
  model::TableDescriptor table{.schema = std::move(schema),
                               .comment = body.text("comment"),
                               .partition_keys = body.texts("partition_keys")};
  model::Distribution distribution{.bucket_keys = body.texts("bucket_keys")};
  distribution.bucket_count = body.positive("bucket_count");
  if (distribution.bucket_count || !distribution.bucket_keys.empty())
    table.distribution = std::move(distribution);
  for (const auto& [key, value] : body.entries("options")) {
    if (value) (model::is_table_property(key) ? table.properties : table.custom_properties).set(key, *value);
  }
  const bool if_not_exists = body.flag("if_not_exists").value_or(false);
  STROM_TRY(body.status());
  STROM_TRY(path.validate());
  model::TableDescriptor normalized = STROM_TRY(model::normalize(std::move(table)));
  return NewTable{std::move(path), std::move(normalized), if_not_exists};
}

Result<admin::TableChange> parse_table_change(std::string_view json) {
  const JsonBody body(
      json, {"options", "bucket_count", "add_columns", "rename_columns", "drop_columns", "modify_columns"});
  admin::TableChange change{.bucket_count = body.positive("bucket_count")};
  for (const auto& [key, value] : body.entries("options")) change.properties.push_back({key, value});
  change.columns.drop = body.texts("drop_columns");
  for (const JsonBody& column : body.objects("rename_columns", {"from", "to"}))
    change.columns.rename.push_back({column.required_text("from"), column.required_text("to")});
  for (const JsonBody& column :
       body.objects("modify_columns", {"name", "type", "nullable", "comment", "first", "after"}))
    change.columns.modify.push_back(modification_of(column));
  for (const JsonBody& column :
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
