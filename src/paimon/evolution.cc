#include "paimon/evolution.h"

#include <algorithm>
#include <ranges>

#include "lake/tiering_snapshot.h"
#include "paimon/table_layout.h"

namespace strom::paimon {
namespace {

// Any other difference stays, for check_mapped_columns() to report.
void update_lake_field(Field& field, const model::Column& column, const lake::LakeColumns& lake) {
  const lake::LakeField wanted = lake.describe(column);
  const lake::LakeField before = to_lake_field(field);
  lake::LakeField after = before;
  if (lake.widens(before.type, wanted.type)) after.type = wanted.type;
  after.required = before.required && wanted.required;
  if (after != before) field = from_lake_field(after);
  field.stored["name"] = field.name = column.name;
  field.stored.erase("description");
  if (column.comment) field.stored["description"] = *column.comment;
}

Status follow_columns(TableSchema& schema, lake::ColumnMap& map, const model::TableDescriptor& table,
                      bool update) {
  STROM_TRY(schema_for(table));  // refuses reserved names
  const lake::LakeColumns lake = lake_columns(schema);
  const lake::FieldPlan plan = STROM_TRY(lake::plan_fields(map, lake, table.schema, update));
  const std::vector<Field> before = std::exchange(schema.fields, {});
  const auto keep = [&](int32_t id) { schema.fields.push_back(*std::ranges::find(before, id, &Field::id)); };
  lake::retire_columns(map, table.schema);
  for (size_t i = 0; i < plan.columns.size(); ++i) {
    if (plan.columns[i].lost) continue;
    const model::Column& column = table.schema.columns()[i];
    if (const lake::FieldPlan::Source& source = plan.columns[i]; source.field) {
      keep(*source.field);
      if (update && !source.adopted) update_lake_field(schema.fields.back(), column, lake);
    } else if (column.type.nullable) {
      schema.add_field(column.name, column.type, column.comment);
    } else {
      return make_error(ErrorCode::kInvalidTable, "the Paimon table lacks the NOT NULL column '{}'",
                        column.name);
    }
    map.fields[column.id] = schema.fields.back().id;
  }
  for (const bool system : {false, true}) {
    for (const int32_t id : plan.others) {
      if (is_system_column(lake.find(id)->name) == system) keep(id);
    }
  }
  lake_columns(schema).add_nested_ids(map, table.schema);
  return {};
}

Status restore_columns(TableSchema& schema, lake::ColumnMap& map, const lake::Evolution& evolution,
                       const lake::LakeColumns& lake) {
  const lake::LakeFields fields =
      STROM_TRY(lake::restored_fields(evolution, lake, map, schema.highest_field_id));
  const std::vector<Field> before = std::exchange(schema.fields, {});
  for (const lake::LakeField& field : fields) {
    const lake::LakeField* found = lake.find(field.id);
    schema.fields.push_back(found != nullptr && *found == field
                                ? *std::ranges::find(before, field.id, &Field::id)
                                : from_lake_field(field));
  }
  // Keys are listed by name.
  const auto restored_name = [&](const std::string& name) {
    const lake::LakeField* field = lake::find_field(lake.fields, name);
    return field == nullptr ? name : lake::find_field(fields, field->id)->name;
  };
  for (auto* keys : {&schema.primary_keys, &schema.partition_keys})
    std::ranges::transform(*keys, keys->begin(), restored_name);
  if (const auto option = schema.options.find("bucket-key"); option != schema.options.end()) {
    std::vector<std::string> keys;
    for (const auto key : std::views::split(option->second, ','))
      keys.push_back(restored_name(std::string(key.begin(), key.end())));
    option->second = fmt::format("{}", fmt::join(keys, ","));
  }
  return {};
}

// Empty if there is no tiering snapshot.
Result<lake::LakeFields> tiered_fields(TableDirectory& directory) {
  const std::vector<int64_t> ids = STROM_TRY(directory.snapshot_ids());
  for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
    const std::optional<Snapshot> snapshot = STROM_TRY(directory.snapshot(*id));
    if (!snapshot || !snapshot->offsets_path) continue;
    const TableSchemaPtr schema = STROM_TRY(directory.schema(snapshot->schema_id));
    return lake_columns(*schema).fields;
  }
  return lake::LakeFields();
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

Result<lake::LakeColumns> load_lake_columns(TableDirectory& directory, const TableSchema& schema,
                                            const model::TableInfo& table) {
  lake::LakeColumns columns = lake_columns(schema);
  if (columns.needs_tiered_fields(lake::table_identity(table.table_id, table.created), table.schema))
    columns.tiered = STROM_TRY(tiered_fields(directory));
  return columns;
}

Status evolve_schema(TableDirectory& directory, TableSchema& schema, const lake::Evolution& evolution,
                     bool has_snapshots) {
  using enum lake::Evolution::Mode;
  const model::TableDescriptor& table = evolution.descriptor;
  lake::LakeColumns before = lake_columns(schema);
  if (has_snapshots &&
      (evolution.mode == kRestore || before.needs_tiered_fields(evolution.table, table.schema)))
    before.tiered = STROM_TRY(tiered_fields(directory));
  auto map = STROM_TRY(lake::starting_map(evolution, before, has_snapshots));
  if (evolution.claims() && !evolution.owner.empty()) schema.options[lake::kOwnerProperty] = evolution.owner;
  if (!map) return {};
  if (evolution.mode == kRestore) STROM_TRY(restore_columns(schema, *map, evolution, before));
  STROM_TRY(follow_columns(schema, *map, table, lake::updates_fields(evolution, *map)));
  map->schema_id = evolution.schema_id;
  schema.options[lake::kColumnMapProperty] = map->to_text();
  // What another engine did to the columns is recorded as it is, for a repair to undo.
  if (evolution.mode == kRestore ||
      lake::check_evolved(evolution, lake_columns(schema), *map, table.schema).ok()) {
    const bool strict = evolution.mode == kResume || evolution.mode == kRestore;
    STROM_TRY(check_layout(schema, table, strict ? ExtraColumns::kNullable : ExtraColumns::kAllow));
  }
  if (!evolution.proposed) return {};
  STROM_TRY(check_option_columns(
      schema, lake::vacated_names(evolution.descriptor.schema, evolution.proposed->schema)));
  TableSchema trial = schema;
  STROM_TRY(follow_columns(trial, *map, *evolution.proposed, true));
  STROM_TRY(lake::check_evolved(evolution, lake_columns(trial), *map, evolution.proposed->schema));
  return check_layout(trial, *evolution.proposed, ExtraColumns::kAllow);
}

}  // namespace strom::paimon
