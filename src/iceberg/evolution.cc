#include "iceberg/evolution.h"

#include <algorithm>

#include "iceberg/layout.h"

namespace strom::iceberg {
namespace {

// The type promotions of format version 2.
bool is_promotion(const Field& from, const Field& to) {
  if (from.kind == Kind::kDecimal && to.kind == Kind::kDecimal)
    return from.scale == to.scale && from.precision < to.precision;
  return (from.kind == Kind::kInt && to.kind == Kind::kLong) ||
         (from.kind == Kind::kFloat && to.kind == Kind::kDouble);
}

// Any other difference stays, for check_column() to report.
void update_lake_field(Field& field, const Field& wanted) {
  if (is_promotion(field, wanted)) {
    field.kind = wanted.kind;
    field.precision = wanted.precision;
  }
  field.name = wanted.name;
  field.doc = wanted.doc;
  field.required = field.required && wanted.required;
}

// Other engines cannot load a table whose partition specs or sort order refer to a missing column.
Result<std::map<int32_t, const char*>> fields_in_use(const Metadata& metadata) {
  return guarded("Iceberg table metadata", [&] {
    std::map<int32_t, const char*> uses;
    const Members in(metadata.document);
    const auto add = [&](const Json& entry, const char* use) {
      for (const Json& field : Members(entry).array("fields")) uses[Members(field).int32("source-id")] = use;
    };
    for (const Json& spec : in.array("partition-specs")) add(spec, "a partition spec");
    for (const Json& order : in.array("sort-orders")) {
      if (Members(order).int32("order-id") == in.optional_int32("default-sort-order-id"))
        add(order, "the sort order");
    }
    return uses;
  });
}

Status check_references(const Metadata& metadata, const lake::FieldPlan& plan, const Schema& evolved) {
  for (const auto& [id, use] : STROM_TRY(fields_in_use(metadata))) {
    if (!plan.dropped.contains(id)) continue;
    return make_error(ErrorCode::kInvalidTable,
                      "column '{}' is part of {} of the Iceberg table; remove it there first",
                      metadata.schema.find(id)->name, use);
  }
  for (const PartitionField& partition : metadata.spec) {
    const Field* field = evolved.find(partition.name);
    if (field == nullptr || field->id == partition.source_id) continue;
    return make_error(
        ErrorCode::kInvalidTable,
        "'{}' is the name of a partition field of the Iceberg table; choose another column name",
        partition.name);
  }
  return {};
}

// Changes the current schema of `metadata`, but not its document.
Status follow_columns(Metadata& metadata, lake::ColumnMap& map, const model::Schema& table) {
  const lake::FieldPlan plan = STROM_TRY(lake::plan_fields(map, lake_columns(metadata), table));
  Schema schema{.id = metadata.schema.id, .identifier_ids = metadata.schema.identifier_ids};
  map.fields.clear();
  map.highest_column_id = table.highest_field_id();
  for (size_t i = 0; i < plan.columns.size(); ++i) {
    std::vector<Field> wanted = {to_field(table.columns()[i])};
    if (const lake::FieldPlan::Source& source = plan.columns[i]; source.field) {
      Field& field = schema.columns.emplace_back(*metadata.schema.find(*source.field));
      if (!source.adopted) update_lake_field(field, wanted[0]);
      STROM_TRY(check_column(field, wanted[0]));
    } else if (wanted[0].required) {
      return make_error(ErrorCode::kInvalidTable, "the Iceberg table lacks the NOT NULL column '{}'",
                        wanted[0].name);
    } else {
      assign_ids(wanted, metadata.last_column_id);
      schema.columns.push_back(std::move(wanted[0]));
    }
    map.fields[table.columns()[i].id] = schema.columns.back().id;
  }
  for (const bool system : {false, true}) {
    for (const int32_t id : plan.others) {
      const Field& field = *metadata.schema.find(id);
      if (is_system_column(field.name) == system) schema.columns.push_back(field);
    }
  }
  STROM_TRY(check_references(metadata, plan, schema));
  metadata.schema = std::move(schema);
  return {};
}

// Catalogs reuse the ID of an equal schema, and then refuse to make "the added schema" the current one.
Result<int32_t> schema_id_for(const Metadata& metadata, Schema schema) {
  return guarded("Iceberg table metadata", [&] {
    if (schema_to_json(schema) == schema_to_json(metadata.schema)) return metadata.schema.id;
    for (const Json& json : Members(metadata.document).array("schemas")) {
      const Schema known = schema_from_json(json);
      schema.id = known.id;
      if (schema_to_json(schema) == schema_to_json(known)) return known.id;
    }
    return metadata.last_schema_id + 1;
  });
}

Status check_property_columns(const Metadata& metadata, const std::vector<std::string>& vacated) {
  for (const std::string& column : vacated) {
    for (const auto& [key, value] : metadata.properties) {
      if (!key.starts_with("write.") || !key.ends_with(".column." + column)) continue;
      return make_error(ErrorCode::kInvalidTable,
                        "the Iceberg property {} names column '{}'; reset the property iceberg.{} first", key,
                        column, key);
    }
  }
  return {};
}

}  // namespace

lake::LakeColumns lake_columns(const Metadata& metadata) {
  lake::LakeColumns columns;
  for (const Field& field : metadata.schema.columns) columns.fields.push_back({field.id, field.name});
  if (const auto found = metadata.properties.find(lake::kColumnMapProperty);
      found != metadata.properties.end())
    columns.property = found->second;
  return columns;
}

Result<Updates> evolution_updates(const Metadata& metadata, const lake::Evolution& evolution) {
  const lake::LakeColumns before = lake_columns(metadata);
  auto map = STROM_TRY(lake::starting_map(evolution, before, !metadata.snapshots.empty()));
  if (!map) return Updates();
  Metadata evolved = metadata;
  STROM_TRY(follow_columns(evolved, *map, evolution.descriptor.schema));
  if (evolution.mode == lake::Evolution::Mode::kResume) {
    STROM_TRY(Layout::of(evolved, evolution.descriptor));
    STROM_TRY(check_columns(evolved.schema, evolution.descriptor));
  }
  Updates updates{.last_column_id = evolved.last_column_id};
  evolved.schema.id = STROM_TRY(schema_id_for(metadata, evolved.schema));
  if (evolved.schema.id != metadata.schema.id) updates.schema = evolved.schema;
  map->schema_id = evolution.schema_id;
  if (before.property != map->to_text()) updates.set_properties[lake::kColumnMapProperty] = map->to_text();
  if (!evolution.proposed) return updates;
  const model::Schema& proposed = evolution.proposed->schema;
  STROM_TRY(check_property_columns(metadata, lake::vacated_names(evolution.descriptor.schema, proposed)));
  STROM_TRY(follow_columns(evolved, *map, proposed));
  return updates;
}

}  // namespace strom::iceberg
