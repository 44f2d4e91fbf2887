#include "paimon/evolution.h"

#include <algorithm>

#include "model/schema_mapping.h"
#include "paimon/table_layout.h"
#include "paimon/types.h"

namespace strom::paimon {
namespace {

// Any other difference stays, for check_layout() to report.
void widen_lake_field(Field& field, const model::DataType& type) {
  if (!field.type || same_type(*field.type, type) || (field.type->nullable && !type.nullable)) return;
  if (!same_type(field.type->not_null(), type.not_null()) && !model::is_widening(*field.type, type)) return;
  int32_t unused_id = 0;
  const Json wanted = type_to_json(type, unused_id);
  Json& stored = field.stored["type"];
  if (type.is_nested()) {
    stored["type"] = wanted["type"];  // the nullability; nested fields keep their IDs
    stored.erase("nullable");
  } else {
    stored = wanted;
  }
  field.type = type_from_json(stored);
}

void update_lake_field(Field& field, const model::Column& column) {
  widen_lake_field(field, column.type);
  field.stored["name"] = field.name = column.name;
  field.stored.erase("description");
  if (column.comment) field.stored["description"] = *column.comment;
}

Status follow_columns(TableSchema& schema, lake::ColumnMap& map, const model::TableDescriptor& table,
                      ExtraColumns extra) {
  STROM_TRY(schema_for(table));  // refuses reserved names
  const lake::FieldPlan plan = STROM_TRY(lake::plan_fields(map, lake_columns(schema), table.schema));
  const std::vector<Field> before = std::exchange(schema.fields, {});
  const auto keep = [&](int32_t id) { schema.fields.push_back(*std::ranges::find(before, id, &Field::id)); };
  map.fields.clear();
  map.highest_column_id = table.schema.highest_field_id();
  for (size_t i = 0; i < plan.columns.size(); ++i) {
    const model::Column& column = table.schema.columns()[i];
    if (const lake::FieldPlan::Source& source = plan.columns[i]; source.field) {
      keep(*source.field);
      if (!source.adopted) update_lake_field(schema.fields.back(), column);
    } else if (column.type.nullable) {
      schema.add_field(column.name, column.type, column.comment);
    } else {
      continue;
    }
    map.fields[column.id] = schema.fields.back().id;
  }
  std::ranges::for_each(plan.others, keep);
  add_missing_columns(schema, table);  // only moves the system columns to the end
  return check_layout(schema, table, extra);
}

bool option_names_column(const std::string& key, const std::string& value, const std::string& column) {
  if (key.starts_with("fluss.")) return false;
  if (key.starts_with("fields." + column + ".")) return true;
  const bool lists_columns = key.ends_with(".columns") || key.ends_with(".field") ||
                             key.ends_with("-field") || key.ends_with(".sequence-group");
  std::string list = "," + value + ",";
  std::erase(list, ' ');
  return lists_columns && list.contains("," + column + ",");
}

// Other engines cannot write a table whose options name a column that it lacks.
Status check_option_columns(const TableSchema& schema, const std::vector<std::string>& vacated) {
  for (const std::string& column : vacated) {
    for (const auto& [key, value] : schema.options) {
      if (!option_names_column(key, value, column)) continue;
      return make_error(ErrorCode::kInvalidTable,
                        "the Paimon option {} names column '{}'; reset the property paimon.{} first", key,
                        column, key);
    }
  }
  return {};
}

}  // namespace

lake::LakeColumns lake_columns(const TableSchema& schema) {
  lake::LakeColumns columns;
  for (const Field& field : schema.fields) columns.fields.push_back({field.id, field.name});
  if (schema.options.contains(lake::kColumnMapProperty))
    columns.property = schema.option(lake::kColumnMapProperty);
  return columns;
}

Status evolve_schema(TableSchema& schema, const lake::Evolution& evolution, bool has_snapshots) {
  auto map = STROM_TRY(lake::starting_map(evolution, lake_columns(schema), has_snapshots));
  if (!map) return {};
  const bool resumes = evolution.mode == lake::Evolution::Mode::kResume;
  STROM_TRY(follow_columns(schema, *map, evolution.descriptor,
                           resumes ? ExtraColumns::kRefuse : ExtraColumns::kAllow));
  map->schema_id = evolution.schema_id;
  schema.options[lake::kColumnMapProperty] = map->to_text();
  if (!evolution.proposed) return {};
  STROM_TRY(check_option_columns(
      schema, lake::vacated_names(evolution.descriptor.schema, evolution.proposed->schema)));
  TableSchema trial = schema;
  return follow_columns(trial, *map, *evolution.proposed, ExtraColumns::kAllow);
}

}  // namespace strom::paimon
