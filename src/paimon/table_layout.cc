#include "paimon/table_layout.h"

#include <algorithm>

#include "base/options_dynamic.h"
#include "columnar/batch.h"
#include "lake/column_map.h"
#include "lake/tiering_snapshot.h"
#include "model/mirror_guard.h"
#include "model/option_traits.h"
#include "paimon/lake_fields.h"

namespace strom::paimon {
namespace {

using model::DataType;

std::vector<model::Column> system_columns() {
  return {{columnar::kBucketColumn, DataType::integer()},
          {columnar::kOffsetColumn, DataType::big_int()},
          {columnar::kTimestampColumn, DataType::timestamp_ltz(3)}};
}

bool is_one_of(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::count(names, name) > 0;
}

Status check_columns_fit(const model::TableDescriptor& descriptor) {
  for (const model::Column& column : descriptor.schema.columns()) {
    if (is_system_column(column.name) || column.name.starts_with("_KEY_") ||
        is_one_of(column.name, {"_SEQUENCE_NUMBER", "_VALUE_KIND", "_LEVEL", "_ROW_ID", "rowkind"})) {
      return make_error(ErrorCode::kInvalidTable,
                        "column name {} is reserved in Paimon tables; rename the column", column.name);
    }
    const bool bucket_key = std::ranges::count(descriptor.bucket_keys(), column.name) > 0;
    if (column.type.is_nested() &&
        (bucket_key || std::ranges::count(descriptor.schema.primary_key(), column.name) > 0)) {
      return make_error(ErrorCode::kInvalidTable,
                        "key column {} has type {}; Paimon keys cannot be ARRAY, MAP or ROW", column.name,
                        column.type);
    }
    if (bucket_key && column.name.contains(',')) {
      return make_error(ErrorCode::kInvalidTable,
                        "bucket key '{}' contains a comma, which Paimon does not support; rename the column",
                        column.name);
    }
  }
  return {};
}

OptionMap bucket_options(const model::TableDescriptor& descriptor) {
  if (descriptor.bucket_keys().empty()) return {{"bucket", "-1"}};
  return {{"bucket", std::to_string(descriptor.bucket_count().value_or(1))},
          {"bucket-key", fmt::format("{}", fmt::join(descriptor.bucket_keys(), ","))}};
}

Result<OptionMap> options_for(const model::TableDescriptor& descriptor) {
  constexpr std::string_view kPrefix = "paimon.";
  OptionMap options = bucket_options(descriptor);
  options["partition.legacy-name"] = "false";
  if (descriptor.has_primary_key()) options["changelog-producer"] = "input";
  for (const model::Properties* properties : {&descriptor.properties, &descriptor.custom_properties}) {
    for (const auto& [key, value] : *properties) {
      if (is_secret_property(key, value) || model::option_traits(key).describes_cluster() ||
          model::is_pipeline_property(key))
        continue;
      const std::string name = key.starts_with(kPrefix) ? key.substr(kPrefix.size()) : "fluss." + key;
      if (is_one_of(name, {"bucket", "bucket-key", "path", "partition.legacy-name", "primary-key",
                           "partition", lake::kColumnMapProperty, lake::kOwnerProperty})) {
        return make_error(ErrorCode::kInvalidConfig,
                          "property {} cannot be set: it is derived from the table's definition; remove it",
                          key);
      }
      if (name == "changelog-producer" && value != "none" && !descriptor.has_primary_key())
        return make_error(ErrorCode::kInvalidConfig, "property {} requires a primary-key table; remove it",
                          key);
      options[name] = value;
    }
  }
  return options;
}

Status check_lake_columns(const TableSchema& schema, const model::Schema& wanted, ExtraColumns extra) {
  const lake::LakeColumns lake = lake_columns(schema);
  for (const model::Column& column : wanted.columns()) {
    STROM_TRY(lake.check_by_name(column));
    if (schema.find(column.name)->type) continue;
    return make_error(ErrorCode::kInvalidTable,
                      "column '{}' of the Paimon table has an additional field of an unsupported type; drop "
                      "that field there",
                      column.name);
  }
  for (const model::Column& column : system_columns()) {
    const Field* field = schema.find(column.name);
    if (field != nullptr && (!field->type || field->type->root != column.type.root)) {
      return make_error(ErrorCode::kInvalidTable,
                        "system column {} of the Paimon table has the wrong type; expected {}", column.name,
                        column.type);
    }
  }
  for (const lake::LakeField& field : lake.fields) {
    if (extra == ExtraColumns::kAllow || is_system_column(field.name) || wanted.find(field.name) != nullptr)
      continue;
    if (field.required) {
      return make_error(
          ErrorCode::kInvalidTable,
          "the Paimon table has the additional column '{}', which is NOT NULL; drop it there or "
          "make it nullable",
          field.name);
    }
    if (extra == ExtraColumns::kRefuse) {
      return make_error(
          ErrorCode::kInvalidTable,
          "the Paimon table has a column {} that the server's table lacks; add the same column with "
          "ALTER TABLE, or drop it from the Paimon table",
          field.name);
    }
  }
  return {};
}

Status check_same(std::string_view what, const std::vector<std::string>& found,
                  const std::vector<std::string>& expected) {
  if (found == expected) return {};
  return make_error(ErrorCode::kInvalidTable, "the Paimon table has {} ({}); expected ({})", what,
                    fmt::join(found, ", "), fmt::join(expected, ", "));
}

}  // namespace

bool is_system_column(std::string_view name) {
  return name == columnar::kBucketColumn || name == columnar::kOffsetColumn ||
         name == columnar::kTimestampColumn;
}

Result<TableSchema> schema_for(const model::TableDescriptor& descriptor) {
  STROM_TRY(check_columns_fit(descriptor));
  TableSchema schema{.partition_keys = descriptor.partition_keys,
                     .primary_keys = descriptor.schema.primary_key(),
                     .comment = descriptor.comment};
  schema.options = STROM_TRY(options_for(descriptor));
  for (const model::Column& column : descriptor.schema.columns())
    schema.add_field(column.name, column.type, column.comment);
  for (const model::Column& column : system_columns())
    schema.add_field(column.name, column.type, std::nullopt);
  return schema;
}

void add_missing_columns(TableSchema& schema, const model::TableDescriptor& descriptor) {
  for (const model::Column& column : descriptor.schema.columns()) {
    if (column.type.nullable && schema.find(column.name) == nullptr)
      schema.add_field(column.name, column.type, column.comment);
  }
  // Fluss's connector maps columns by position.
  const size_t count = descriptor.schema.columns().size();
  std::multimap<size_t, Field> ordered;
  for (Field& field : schema.fields) {
    const size_t rank =
        descriptor.schema.index_of(field.name).value_or(is_system_column(field.name) ? count + 1 : count);
    ordered.emplace(rank, std::move(field));
  }
  schema.fields.clear();
  for (auto& [rank, field] : ordered) schema.fields.push_back(std::move(field));
}

Status check_layout(const TableSchema& schema, const model::TableDescriptor& descriptor, ExtraColumns extra) {
  STROM_TRY(check_same("the primary key", schema.primary_keys, descriptor.schema.primary_key()));
  STROM_TRY(check_same("the partition keys", schema.partition_keys, descriptor.partition_keys));
  OptionMap wanted = bucket_options(descriptor);
  const std::string default_key = fmt::format("{}", fmt::join(schema.sort_keys(), ","));
  // With partitions, the option is only the count of the next one; each file has its partition's.
  const std::string count = schema.option("bucket", "-1");
  if (!descriptor.is_partitioned() || descriptor.bucket_keys().empty() || count.starts_with('-'))
    STROM_TRY(check_same("the bucket count", {count}, {wanted["bucket"]}));
  STROM_TRY(check_same("the bucket key", {schema.option("bucket-key", default_key)}, {wanted["bucket-key"]}));
  if (descriptor.is_partitioned())
    STROM_TRY(
        check_same("partition.legacy-name", {schema.option("partition.legacy-name", "true")}, {"false"}));
  return check_lake_columns(schema, descriptor.schema, extra);
}

std::optional<std::string> changed_immutable_option(const TableSchema& a, const TableSchema& b) {
  for (const char* key : {"bucket-function.type", "data-file.path-directory", "merge-engine", "ignore-delete",
                          "ignore-update-before", "rowkind.field", "force-lookup", "data-evolution.enabled",
                          "row-tracking.enabled", "index-file-in-data-file-dir", "deletion-vectors.enabled",
                          "partition.default-name"}) {
    if (a.option(key) != b.option(key)) return key;
  }
  return std::nullopt;
}

}  // namespace strom::paimon
