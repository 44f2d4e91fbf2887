#include "lake/evolution.h"

#include <algorithm>

namespace strom::lake {

namespace {

// In the order of the IDs, so a reused name goes to the column that had it first.
ColumnMap with_first_names(ColumnMap map, const Evolution& evolution, const LakeColumns& lake) {
  for (const auto& [column, name] : evolution.first_names) {
    if (column <= map.highest_column_id) continue;
    if (const LakeColumns::Field* field = lake.find_unmapped(map, name)) map.fields[column] = field->id;
  }
  return map;
}

std::optional<ColumnMap> resumed_map(const Evolution& evolution, const LakeColumns& lake,
                                     const std::optional<ColumnMap>& own, bool has_snapshots) {
  const ColumnMap by_name{.table = evolution.table};
  if (own) return own->schema_id > evolution.schema_id ? by_name : with_first_names(*own, evolution, lake);
  if (evolution.schema_id == model::SchemaId(1)) return std::nullopt;
  // No column is dropped or renamed in a lake table that has the rows of another table.
  const bool foreign = lake.property || (has_snapshots && !evolution.tiered);
  return foreign ? by_name : with_first_names(by_name, evolution, lake);
}

}  // namespace

Result<std::optional<ColumnMap>> starting_map(const Evolution& evolution, const LakeColumns& lake,
                                              bool has_snapshots) {
  std::optional<ColumnMap> own = STROM_TRY(lake.map_of(evolution.table));
  if (evolution.mode == Evolution::Mode::kResume) return resumed_map(evolution, lake, own, has_snapshots);
  if (own && own->schema_id > evolution.schema_id) {
    return make_error(
        ErrorCode::kInvalidTable,
        "the lake table has schema {} of the table, but the server has schema {}. If the server "
        "was rolled back, roll the lake table back too, or load the rows into a new table",
        own->schema_id, evolution.schema_id);
  }
  if (evolution.mode == Evolution::Mode::kPrepare)
    return std::optional(own.value_or(ColumnMap{.table = evolution.table}));
  if (own && own->schema_id == evolution.schema_id) own.reset();
  return own;
}

Result<FieldPlan> plan_fields(const ColumnMap& map, const LakeColumns& lake, const model::Schema& schema) {
  FieldPlan plan;
  std::set<int32_t> mapped;
  for (const auto& [column, field] : map.fields) mapped.insert(field);
  std::set<int32_t> kept;
  for (const model::Column& column : schema.columns()) {
    FieldPlan::Source& source = plan.columns.emplace_back();
    const LakeColumns::Field* field = lake.field_of(map, column);
    if (field == nullptr) continue;
    source = {field->id, !mapped.contains(field->id)};
    kept.insert(field->id);
  }
  for (const LakeColumns::Field& field : lake.fields) {
    if (kept.contains(field.id)) continue;
    if (mapped.contains(field.id)) {
      plan.dropped.insert(field.id);
    } else if (schema.find(field.name) == nullptr) {
      plan.others.push_back(field.id);
    } else {
      return make_error(ErrorCode::kInvalidTable,
                        "the lake table has another column named '{}'; drop or rename it there, or choose "
                        "another name",
                        field.name);
    }
  }
  return plan;
}

std::vector<std::string> vacated_names(const model::Schema& before, const model::Schema& after) {
  std::vector<std::string> names;
  for (const model::Column& column : before.columns()) {
    const model::Column* now = after.find(column.name);
    if (now == nullptr || now->id != column.id) names.push_back(column.name);
  }
  return names;
}

}  // namespace strom::lake
