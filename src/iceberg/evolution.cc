#include "iceberg/evolution.h"

#include <algorithm>

#include "iceberg/layout.h"
#include "iceberg/name_mapping.h"
#include "lake/tiering_snapshot.h"

namespace strom::iceberg {
namespace {

// Any other difference stays, for check_mapped_columns() to report.
void update_lake_field(Field& field, const Field& wanted) {
  if (is_promotion(field.type_text(), wanted.type_text())) {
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
    const Object in(metadata.document);
    const auto add = [&](const Json& entry, const char* use) {
      for (const Json& field : Object(entry).array("fields")) {
        if (const auto id = Object(field).optional_int32("source-id")) uses[*id] = use;
        for (const int32_t id : Object(field).int32s("source-ids")) uses[id] = use;
      }
    };
    for (const Json& spec : in.array("partition-specs")) add(spec, "a partition spec");
    for (const Json& order : in.array("sort-orders")) {
      if (Object(order).int32("order-id") == in.optional_int32("default-sort-order-id"))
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
  // Other engines bind earlier specs to the current schema too.
  std::vector<PartitionField> partitions = metadata.spec;
  for (const auto& [id, spec] : metadata.specs) {
    std::ranges::copy_if(spec, std::back_inserter(partitions), [&](const PartitionField& field) {
      return metadata.schema.find(field.name) == nullptr;
    });
  }
  for (const PartitionField& partition : partitions) {
    const Field* field = evolved.find(partition.name);
    if (field == nullptr || field->id == partition.source_id) continue;
    return make_error(
        ErrorCode::kInvalidTable,
        "'{}' is the name of a partition field of the Iceberg table; choose another column name",
        partition.name);
  }
  return {};
}

// A column can be dropped while the lake is disabled, when nothing knows that an earlier partition spec needs
// its field. That field stays under another name, like a column of another engine.
void keep_former_partition_sources(Metadata& metadata, lake::ColumnMap& map, const model::Schema& table) {
  std::erase_if(map.fields, [&](const auto& entry) {
    const auto uses_it = [&](const std::vector<PartitionField>& spec) {
      return std::ranges::count(spec, entry.second, &PartitionField::source_id) > 0;
    };
    const auto field = std::ranges::find(metadata.schema.columns, entry.second, &Field::id);
    if (std::ranges::count(table.columns(), entry.first, &model::Column::id) > 0 ||
        field == metadata.schema.columns.end() || uses_it(metadata.spec) ||
        std::ranges::none_of(metadata.specs, [&](const auto& spec) { return uses_it(spec.second); }))
      return false;
    field->name = fmt::format("{}_dropped_{}", field->name, field->id);
    field->required = false;
    return true;
  });
}

// Changes the current schema of `metadata`, but not its document.
Status follow_columns(Metadata& metadata, lake::ColumnMap& map, const model::Schema& table, bool update) {
  const lake::FieldPlan plan =
      STROM_TRY(lake::plan_fields(map, lake_columns(metadata.schema, metadata.properties), table, update));
  Schema schema{.id = metadata.schema.id, .identifier_ids = metadata.schema.identifier_ids};
  lake::retire_columns(map, table);
  for (size_t i = 0; i < plan.columns.size(); ++i) {
    if (plan.columns[i].lost) continue;
    std::vector<Field> wanted = {to_field(table.columns()[i])};
    if (const lake::FieldPlan::Source& source = plan.columns[i]; source.field) {
      Field& field = schema.columns.emplace_back(*metadata.schema.find(*source.field));
      if (update && !source.adopted) update_lake_field(field, wanted[0]);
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
  lake_columns(metadata.schema, metadata.properties).add_nested_ids(map, table);
  return {};
}

Status restore_columns(Metadata& metadata, lake::ColumnMap& map, const lake::Evolution& evolution) {
  const lake::LakeFields fields =
      STROM_TRY(lake::restored_fields(evolution, lake_columns(metadata), map, metadata.last_column_id));
  Schema& schema = metadata.schema;
  schema.columns.clear();
  for (const lake::LakeField& field : fields) schema.columns.push_back(from_lake_field(field));
  schema.identifier_ids.clear();
  for (const std::string& key : evolution.descriptor.schema.primary_key()) {
    Field& field = *std::ranges::find(schema.columns, key, &Field::name);
    field.required = true;  // as identifier fields must be
    schema.identifier_ids.push_back(field.id);
  }
  return {};
}

// The newest one of any branch: after a rollback it still shows which fields tiering wrote.
const Json* tiered_schema(const Metadata& metadata) {
  const Snapshot* newest = nullptr;
  for (const auto& [id, snapshot] : metadata.snapshots) {
    if (snapshot.is_tiering() && (newest == nullptr || snapshot.sequence > newest->sequence))
      newest = &snapshot;
  }
  if (newest == nullptr) return nullptr;
  for (const Json& json : Object(metadata.document).array("schemas")) {
    if (Object(json).int32("schema-id") == newest->schema_id) return &json;
  }
  return nullptr;
}

// Catalogs reuse the ID of an equal schema, and then refuse to make "the added schema" the current one.
Result<int32_t> schema_id_for(const Metadata& metadata, Schema schema) {
  return guarded("Iceberg table metadata", [&] {
    if (schema_to_json(schema) == schema_to_json(metadata.schema)) return metadata.schema.id;
    for (const Json& json : Object(metadata.document).array("schemas")) {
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
  lake::LakeColumns columns = lake_columns(metadata.schema, metadata.properties);
  const auto tiered = guarded("Iceberg table metadata", [&] {
    const Json* json = tiered_schema(metadata);
    return json == nullptr ? Schema() : schema_from_json(*json);
  });
  if (tiered.ok()) columns.tiered = lake_columns(*tiered, {}).fields;
  return columns;
}

Result<Updates> evolution_updates(const Metadata& metadata, const lake::Evolution& evolution) {
  const lake::LakeColumns before = lake_columns(metadata);
  auto map = STROM_TRY(lake::starting_map(evolution, before, !metadata.snapshots.empty()));
  Updates updates;
  if (evolution.claims() && !evolution.owner.empty()) {
    const auto owner = metadata.properties.find(lake::kOwnerProperty);
    if (owner == metadata.properties.end() || owner->second != evolution.owner)
      updates.set_properties[lake::kOwnerProperty] = evolution.owner;
  }
  if (!map) return updates;
  using enum lake::Evolution::Mode;
  const model::TableDescriptor& table = evolution.descriptor;
  Metadata evolved = metadata;
  if (evolution.mode == kResume || (evolution.mode == kRestore && map->schema_id < evolution.schema_id))
    keep_former_partition_sources(evolved, *map, table.schema);
  if (evolution.mode == kRestore) STROM_TRY(restore_columns(evolved, *map, evolution));
  STROM_TRY(follow_columns(evolved, *map, table.schema, lake::updates_fields(evolution, *map)));
  map->schema_id = evolution.schema_id;
  evolved.properties[lake::kColumnMapProperty] = map->to_text();
  if (evolution.mode == kResume) STROM_TRY(Layout::of(evolved, table));
  // Enabling the lake must not depend on a repair, which needs the lake.
  if (evolution.mode == kRestore ||
      (evolution.mode == kResume &&
       lake::check_evolved(evolution, lake_columns(evolved), *map, table.schema).ok()))
    STROM_TRY(check_columns(evolved.schema, table, evolved.properties));
  updates.last_column_id = evolved.last_column_id;
  evolved.schema.id = STROM_TRY(schema_id_for(metadata, evolved.schema));
  if (evolved.schema.id != metadata.schema.id) updates.schema = evolved.schema;
  if (before.property != map->to_text()) updates.set_properties[lake::kColumnMapProperty] = map->to_text();
  if (auto mapping = updated_name_mapping(metadata.properties, evolved.schema))
    updates.set_properties[kNameMappingProperty] = *std::move(mapping);
  if (!evolution.proposed) return updates;
  const model::Schema& proposed = evolution.proposed->schema;
  STROM_TRY(check_property_columns(metadata, lake::vacated_names(evolution.descriptor.schema, proposed)));
  STROM_TRY(follow_columns(evolved, *map, proposed, true));
  STROM_TRY(lake::check_evolved(evolution, lake_columns(evolved), *map, proposed));
  return updates;
}

}  // namespace strom::iceberg
