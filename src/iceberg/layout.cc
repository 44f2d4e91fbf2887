#include "iceberg/layout.h"

#include <algorithm>
#include <set>

#include "base/contains.h"
#include "iceberg/layout_options.h"
#include "iceberg/lineage.h"
#include "iceberg/name_mapping.h"
#include "lake/column_map.h"
#include "lake/hidden_properties.h"
#include "model/mirror_guard.h"
#include "model/option_traits.h"

namespace strom::iceberg {
namespace {

constexpr const char* kRowLevelModes[] = {"write.delete.mode", "write.update.mode", "write.merge.mode"};

std::vector<Field> system_fields() {
  return {{.name = kBucketField, .required = true, .kind = Kind::kInt},
          {.name = kOffsetField, .required = true, .kind = Kind::kLong},
          {.name = kTimestampField, .required = true, .kind = Kind::kTimestampTz}};
}

// Rounding would merge distinct keys.
bool is_finer_than_microseconds(const model::DataType& type) {
  return (type.root == model::TypeRoot::kTimestamp || type.root == model::TypeRoot::kTimestampLtz) &&
         type.precision > 6;
}

Status check_key_types(const model::TableDescriptor& table) {
  for (const model::Column& column : table.schema.columns()) {
    const Field field = to_field(column);
    const bool too_fine = is_finer_than_microseconds(column.type);
    const auto refuse = [&](std::string_view role) {
      return make_error(
          ErrorCode::kInvalidTable,
          "column '{}' of type {} cannot be {} of an Iceberg table; use {}, or the Paimon format",
          column.name, column.type, role, too_fine ? "a precision of at most 6" : "another type");
    };
    if (contains(table.schema.primary_key(), column.name) &&
        (field.is_nested() || field.is_floating() || too_fine)) {
      return refuse("in the primary key");
    }
    if (contains(table.partition_keys, column.name) &&
        (field.is_nested() || field.kind == Kind::kDecimal || too_fine)) {
      return refuse("a partition key");
    }
    if (contains(table.bucket_keys(), column.name) &&
        (field.is_nested() || field.is_floating() || field.kind == Kind::kBoolean)) {
      return refuse("the bucket key");
    }
  }
  return {};
}

// The source column and the transform of each partition field.
using Transforms = std::vector<std::pair<std::string, std::string>>;

Result<Transforms> expected_transforms(const model::TableDescriptor& table, bool has_bucket_column) {
  STROM_TRY(check_key_types(table));
  const auto& keys = table.bucket_keys();
  if (keys.size() > 1 || (keys.empty() && table.has_primary_key())) {
    return make_error(
        ErrorCode::kInvalidTable,
        "an Iceberg table is bucketed by one column, but the table has {} bucket keys; choose one "
        "with bucket.key, or use the Paimon format",
        keys.size());
  }
  Transforms transforms;
  for (const std::string& key : table.partition_keys) transforms.emplace_back(key, "identity");
  if (!keys.empty()) {
    if (!(table.bucket_count() > 0))
      return make_error(ErrorCode::kInvalidTable, "an Iceberg table needs a bucket count; set bucket.num");
    transforms.emplace_back(keys[0], fmt::format("bucket[{}]", *table.bucket_count()));
  } else if (has_bucket_column) {
    transforms.emplace_back(kBucketField, "identity");
  }
  return transforms;
}

std::string transforms_text(const Transforms& transforms) {
  std::string text;
  for (const auto& [column, transform] : transforms)
    text += fmt::format("{}{}({})", text.empty() ? "" : ", ", transform, column);
  return text;
}

// Makes `id` the layout's spec. Returns its fields other than time fields.
Transforms use_spec(Layout& layout, int32_t id) {
  layout.spec_id = id;
  layout.spec = layout.specs.at(id);
  layout.partition_type.clear();
  layout.bucket_fields.clear();
  layout.time_fields.clear();
  Transforms others;
  for (size_t i = 0; i < layout.spec.size(); ++i) {
    const PartitionField& field = layout.spec[i];
    const Field* source = layout.schema.find(field.source_id);
    const std::optional<TimeTransform> transform = model::parse_time_transform(field.transform);
    layout.partition_type.push_back(
        source != nullptr && field.transform == "identity"
            ? *source
            : Field{.kind = transform == TimeTransform::kDay ? Kind::kDate : Kind::kInt});
    if (source != nullptr && transform && accepts_source(*transform, source->kind)) {
      layout.time_fields.push_back({i, *transform, *source});
    } else {
      layout.bucket_fields.push_back(i);
      others.emplace_back(source == nullptr ? field.name : source->name, field.transform);
    }
  }
  return others;
}

// Iceberg lets a writer use any spec of the table. The rows of a primary-key table take one without time
// fields, so that a round has one file per bucket to write.
Status choose_spec(Layout& layout, int32_t default_id, const model::TableDescriptor& table) {
  const Transforms expected =
      STROM_TRY(expected_transforms(table, layout.schema.find(kBucketField) != nullptr));
  layout.has_bucket = expected.size() > table.partition_keys.size();
  if (const Transforms found = use_spec(layout, default_id); found != expected) {
    return make_error(ErrorCode::kInvalidTable,
                      "the Iceberg table is partitioned by [{}], expected [{}] and at most time fields; "
                      "restore its partition spec",
                      transforms_text(found), transforms_text(expected));
  }
  if (!table.has_primary_key() || layout.time_fields.empty()) return {};
  for (const auto& [id, spec] : layout.specs) {
    if (use_spec(layout, id) == expected && layout.time_fields.empty()) return {};
  }
  return make_error(ErrorCode::kInvalidTable,
                    "the Iceberg table of a primary-key table needs a partition spec of [{}] alone; restore "
                    "its partition spec",
                    transforms_text(expected));
}

// Whether readers find a value in a column that the server's table lacks. One of an unsupported type is left
// out of the file.
bool gets_default(const Field& field) {
  return !field.is_nested() &&
         field.defaults.contains(field.is_supported() ? "write-default" : "initial-default");
}

Result<StringMap> properties_of(const model::TableDescriptor& table) {
  constexpr std::string_view kPrefix = "iceberg.";
  StringMap properties = {{"write.parquet.compression-codec", "zstd"}};
  StringMap fixed = {{"write.metadata.compression-codec", "none"}};
  if (table.has_primary_key()) {
    for (const char* key : kRowLevelModes) properties[key] = fixed[key] = "merge-on-read";
  }
  for (const auto* source : {&table.properties, &table.custom_properties}) {
    for (const auto& [key, value] : *source) {
      if (is_secret_property(key, value) || model::option_traits(key).describes_cluster() ||
          model::is_pipeline_property(key))
        continue;
      properties[key.starts_with(kPrefix) ? key.substr(kPrefix.size()) : "fluss." + key] = value;
    }
  }
  for (const auto& [key, value] : fixed) {
    const auto found = properties.find(key);
    if (found == properties.end() || found->second == value) continue;
    return make_error(ErrorCode::kInvalidConfig, "table option iceberg.{} is '{}'; only '{}' is supported",
                      key, found->second, value);
  }
  for (const char* key : {lake::kColumnMapProperty, lake::kOwnerProperty, kLastCommitProperty,
                          kPreviousCommitProperty, kExpiredRowsProperty}) {
    if (properties.contains(key))
      return make_error(ErrorCode::kInvalidConfig, "table option iceberg.{} is reserved; remove it", key);
  }
  properties.erase(kFormatVersionProperty);
  STROM_TRY(Options::parse(properties));
  return properties;
}

// The Flink connector finds columns by position: the table's come first, the system columns last.
Result<Schema> evolved_schema(const Metadata& metadata, const model::Schema& table, int32_t& last_id) {
  Schema schema{.id = metadata.last_schema_id + 1, .identifier_ids = metadata.schema.identifier_ids};
  const lake::LakeColumns lake = lake_columns(metadata.schema, metadata.properties);
  for (const model::Column& column : table.columns()) {
    std::vector<Field> added = {to_field(column)};
    if (const Field* existing = metadata.schema.find(column.name)) {
      STROM_TRY(lake.check_by_name(column));
      schema.columns.push_back(*existing);
      continue;
    }
    if (added[0].required) {
      return make_error(ErrorCode::kInvalidTable,
                        "the Iceberg table lacks column '{}', which cannot be added because it is NOT NULL",
                        column.name);
    }
    assign_ids(added, last_id);
    schema.columns.push_back(std::move(added[0]));
  }
  for (const bool system : {false, true}) {
    for (const Field& field : metadata.schema.columns) {
      if (table.find(field.name) == nullptr && is_system_column(field.name) == system)
        schema.columns.push_back(field);
    }
  }
  return schema;
}

Status check_primary_key(const Schema& schema, const model::TableDescriptor& table) {
  std::set<std::string> found;
  for (const int32_t id : schema.identifier_ids) {
    const Field* field = schema.find(id);
    found.insert(field == nullptr ? fmt::format("field {}", id) : field->name);
  }
  const auto& expected = table.schema.primary_key();
  if (found == std::set(expected.begin(), expected.end())) return {};
  return make_error(
      ErrorCode::kInvalidTable,
      "the identifier fields of the Iceberg table are ({}), expected the primary key ({}); restore "
      "them there",
      fmt::join(found, ", "), fmt::join(expected, ", "));
}

}  // namespace

bool is_system_column(std::string_view name) {
  return name == kBucketField || name == kOffsetField || name == kTimestampField;
}

lake::LakeColumns lake_columns(const Schema& schema, const StringMap& properties) {
  lake::LakeColumns columns{.describe = to_lake_field, .widens = is_promotion};
  for (const Field& field : schema.columns) columns.fields.push_back(to_lake_field(field));
  if (const auto found = properties.find(lake::kColumnMapProperty); found != properties.end())
    columns.property = found->second;
  return columns;
}

Result<NewTable> new_table(const model::TableDescriptor& table) {
  NewTable result{.properties = STROM_TRY(properties_of(table))};
  result.properties.try_emplace(kTrimMetadataKey, "true");  // a REST catalog trims only if told to
  Schema& schema = result.schema;
  for (const model::Column& column : table.schema.columns()) {
    if (is_system_column(column.name))
      return make_error(ErrorCode::kInvalidTable, "column name '{}' is reserved; rename it", column.name);
    schema.columns.push_back(to_field(column));
  }
  for (Field& field : system_fields()) schema.columns.push_back(std::move(field));
  assign_ids(schema.columns, result.last_column_id);
  for (const std::string& key : table.schema.primary_key())
    schema.identifier_ids.push_back(schema.find(key)->id);

  const Transforms transforms = STROM_TRY(expected_transforms(table, true));
  for (const auto& [column, transform] : transforms) {
    std::string name = column;
    if (transform != "identity") {
      for (name += "_bucket"; schema.find(name) != nullptr;) name += '_';
    }
    const int32_t id = kFirstPartitionFieldId + static_cast<int32_t>(result.spec.size());
    result.spec.push_back({schema.find(column)->id, id, name, transform});
  }
  const Metadata plain{.schema = schema,
                       .spec = result.spec,
                       .specs = {{0, result.spec}},
                       .last_partition_id = result.spec.back().field_id};
  Updates layout;
  STROM_TRY(add_layout_updates(plain, {}, table, layout));
  if (layout.format_version)
    result.properties[kFormatVersionProperty] = std::to_string(*layout.format_version);
  if (layout.spec) result.spec = *layout.spec;
  result.sort_order =
      layout.sort_order ? sort_order_to_json(1, *layout.sort_order) : sort_order_to_json(0, {});
  return result;
}

Result<Updates> alterations(const Metadata& metadata, const model::TableDescriptor& previous,
                            const model::TableDescriptor& table) {
  Updates updates{.last_column_id = metadata.last_column_id};
  const auto is_missing = [&](const model::Column& column) { return !metadata.schema.find(column.name); };
  // With a column map, a column is missing only if another engine dropped or renamed it.
  const bool mapped = metadata.properties.contains(lake::kColumnMapProperty) && previous != table;
  if (previous.schema != table.schema ||
      (!mapped && std::ranges::any_of(table.schema.columns(), is_missing))) {
    Schema schema = STROM_TRY(evolved_schema(metadata, table.schema, updates.last_column_id));
    if (!std::ranges::equal(schema.columns, metadata.schema.columns, {}, &Field::id, &Field::id))
      updates.schema = std::move(schema);
  }
  if (auto mapping =
          updates.schema ? updated_name_mapping(metadata.properties, *updates.schema) : std::nullopt)
    updates.set_properties[kNameMappingProperty] = *std::move(mapping);
  const StringMap properties = STROM_TRY(properties_of(table));
  const auto before = properties_of(previous);
  for (const auto& [key, value] : properties) {
    const auto stored = metadata.properties.find(key);
    // A value that another engine set stays until the option is altered here.
    const bool altered = !before.ok() || !before->contains(key) || before->at(key) != value;
    if (stored == metadata.properties.end() ||
        (stored->second != value && (altered || key.starts_with("fluss."))))
      updates.set_properties[key] = value;
  }
  model::Properties own = previous.custom_properties;
  for (const auto& [key, value] : table.custom_properties) own.set(key, value);
  for (std::string& key : lake::copied_secrets(metadata.properties, "iceberg.", own)) {
    if (!updates.set_properties.contains(key) && !(before.ok() && before->contains(key)))
      updates.remove_properties.push_back(std::move(key));
  }
  for (const auto& [key, value] : before.ok() ? *before : StringMap()) {
    if (!properties.contains(key) && metadata.properties.contains(key))
      updates.remove_properties.push_back(key);
  }
  STROM_TRY(add_layout_updates(metadata, previous, table, updates));
  return updates;
}

Status check_columns(const Schema& schema, const model::TableDescriptor& table, const StringMap& properties) {
  const lake::LakeColumns lake = lake_columns(schema, properties);
  for (const model::Column& column : table.schema.columns()) {
    STROM_TRY(lake.check_by_name(column));
    if (const Field* found = schema.find(column.name); !found->is_supported()) {
      return make_error(
          ErrorCode::kInvalidTable,
          "column '{}' of the Iceberg table has an additional field of an unsupported type: {}; "
          "drop that field there",
          column.name, found->type_text());
    }
  }
  for (const Field& field : system_fields()) {
    const Field* found = schema.find(field.name);
    if (found == nullptr || found->kind == field.kind) continue;
    return make_error(ErrorCode::kInvalidTable,
                      "system column '{}' of the Iceberg table is {}, expected {}; rename it there",
                      field.name, found->type_text(), field.type_text());
  }
  for (const Field& field : schema.columns) {
    if (!field.required || table.schema.find(field.name) != nullptr || is_system_column(field.name) ||
        gets_default(field))
      continue;
    return make_error(ErrorCode::kInvalidTable,
                      "the Iceberg table has the additional column '{}', which is required; drop it there or "
                      "make it optional",
                      field.name);
  }
  return {};
}

// Tables can share a data directory, and orphan cleanup must tell their files apart.
std::string table_file_prefix(const Metadata& metadata) {
  return fmt::format("strom-{}-", metadata.uuid.substr(0, 13));
}

Result<Layout> Layout::of(const Metadata& metadata, const model::TableDescriptor& table) {
  Layout layout{.format_version = metadata.format_version,
                .schema = metadata.schema,
                .specs = metadata.specs,
                .options = STROM_TRY(Options::parse(metadata.properties))};
  if (const auto found = metadata.properties.find(kNameMappingProperty); found != metadata.properties.end())
    layout.name_mapping = found->second;
  const Schema& schema = layout.schema;
  STROM_TRY(choose_spec(layout, metadata.spec_id, table));
  STROM_TRY(check_primary_key(schema, table));
  for (const std::string& name : model::physical_primary_key(table.schema, table.partition_keys)) {
    const Field* field = schema.find(name);
    if (field == nullptr)
      return make_error(ErrorCode::kInvalidTable, "the Iceberg table lacks key column '{}'", name);
    layout.key.push_back(*field);
  }
  layout.order = row_order(metadata, layout.key);
  for (const Field& field : schema.columns) {
    if (table.schema.find(field.name) == nullptr && !is_system_column(field.name) && field.is_supported() &&
        gets_default(field))
      layout.defaulted.push_back(field);
  }
  if (const Field* offset = schema.find(kOffsetField)) layout.offset_id = offset->id;
  layout.data_directory = layout.options.data_path.value_or(metadata.location + "/data");
  layout.metadata_directory = metadata.location + "/metadata";
  layout.file_prefix = table_file_prefix(metadata);
  return layout;
}

std::optional<Layout> Layout::with_spec(int32_t id) const {
  Layout other = *this;
  if (id == spec_id) return other;
  const Transforms own = use_spec(other, spec_id);
  if (!specs.contains(id) || use_spec(other, id) != own) return std::nullopt;
  return other;
}

Partition Layout::bucket_of(const Partition& partition) const {
  Partition values;
  for (const size_t position : bucket_fields) values.push_back(partition[position]);
  return values;
}

}  // namespace strom::iceberg
