#include "coordinator/validation.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "coordinator/lake/historical.h"
#include "coordinator/lake/rules.h"
#include "coordinator/validation_kv.h"
#include "coordinator/validation_rules.h"
#include "coordinator/wal/rules.h"
#include "model/lake_layout.h"
#include "model/mirror.h"
#include "model/names.h"
#include "model/schema_mapping.h"
#include "model/sequence_groups.h"
#include "model/store_settings.h"
#include "model/table_index.h"

namespace strom::coordinator {

using model::Properties;
using model::Schema;
using model::TableDescriptor;
using model::TableInfo;
using model::TableOptions;

namespace {

constexpr int32_t kNewestKvFormatVersion = 2;

Status apply_primary_key_defaults(TableDescriptor& table) {
  TableOptions options = STROM_TRY(TableOptions::parse(table.properties));
  if (options.merge_engine && !options.delete_behavior) {
    table.properties.set(model::kDeleteBehaviorKey, to_string(model::DeleteBehavior::kIgnore));
  }
  if (options.kv_format_version.value_or(0) > kNewestKvFormatVersion) {
    return make_error(ErrorCode::kInvalidConfig, "'{}' is {}, but the newest version is {}",
                      model::kKvFormatVersionKey, *options.kv_format_version, kNewestKvFormatVersion);
  }
  if (!options.kv_format_version) {
    table.properties.set(model::kKvFormatVersionKey, fmt::to_string(kNewestKvFormatVersion));
  }
  // Only where it is needed: clients before 1.0.0 can't read snapshots with tags.
  if (options.kv_ttl && !options.kv_value_layout)
    table.properties.set(model::kKvValueLayoutKey, fmt::to_string(model::kTaggedValueLayout));
  if (!options.kv_standby_replica) table.properties.set(model::kKvStandbyReplicaKey, "true");
  return {};
}

// A descriptor that was read from another table has that table's column IDs, so its record is replaced.
Status record_new_sequence_groups(TableDescriptor& table) {
  const bool had_record = table.properties.erase(model::kSequenceGroupsKey);
  std::vector<std::string> keys;
  for (const auto& [key, value] : table.custom_properties) keys.push_back(key);
  STROM_TRY(model::record_sequence_groups(table, keys));
  if (!had_record || table.properties.contains(model::kSequenceGroupsKey)) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "'{}' is set by the server; set fields.SEQUENCE.sequence-group",
                    model::kSequenceGroupsKey);
}

Status check_known(const Properties& properties) {
  for (const auto& [key, value] : properties) {
    if (model::is_known_table_option(key)) continue;
    if (model::is_table_property(key)) {
      return make_error(ErrorCode::kInvalidConfig, "unknown table property '{}'; valid properties: {}", key,
                        fmt::join(model::known_table_options(), ", "));
    }
    return make_error(ErrorCode::kInvalidConfig,
                      "invalid table property '{}': expected the prefix '{}'; use a custom property", key,
                      model::kTableOptionPrefix);
  }
  return {};
}

Status check_custom_boolean(const model::Properties& custom_properties, std::string_view key) {
  const std::string* value = custom_properties.find(key);
  if (value == nullptr || model::equal_ignoring_case(*value, "true") ||
      model::equal_ignoring_case(*value, "false"))
    return {};
  return make_error(ErrorCode::kInvalidConfig, "'{}' must be true or false, found '{:.200}'", key, *value);
}

}  // namespace

Result<TableDescriptor> apply_system_defaults(TableDescriptor table, const ClusterDefaults& defaults) {
  if (!table.distribution) table.distribution.emplace();
  if (!table.distribution->bucket_count) table.distribution->bucket_count = defaults.bucket_count;
  if (!table.properties.contains(model::kReplicationFactorKey)) {
    table.properties.set(model::kReplicationFactorKey,
                         fmt::to_string(is_diskless(table.properties) ? 1 : defaults.replication_factor));
  }
  // Partitions of several keys can't be foreseen, so none are created in advance.
  // Only exactly "true" counts, as upstream looks at it before the options are read.
  if (table.partition_keys.size() > 1 &&
      model::setting_or(table.properties, model::kAutoPartitionEnabledKey) == "true" &&
      !table.properties.contains(model::kAutoPartitionNumPrecreateKey)) {
    table.properties.set(model::kAutoPartitionNumPrecreateKey, "0");
  }
  if (table.has_primary_key()) STROM_TRY(apply_primary_key_defaults(table));
  STROM_TRY(record_new_sequence_groups(table));
  return table;
}

Status validate_table(const TableDescriptor& table, const TableLimits& limits) {
  STROM_TRY(check_known(table.properties));
  STROM_TRY(check_custom_boolean(table.custom_properties, model::kLayoutChangesKey));
  STROM_TRY(check_custom_boolean(table.custom_properties, "paimon.deletion-vectors.enabled"));
  STROM_TRY(check_custom_boolean(table.custom_properties, "paimon.deletion-vectors.bitmap64"));
  TableOptions options = STROM_TRY(TableOptions::parse(table.properties));
  STROM_TRY(check_distribution(table, limits.max_buckets));
  STROM_TRY(check_key_types(table.schema, table.schema.primary_key(), "primary key"));
  STROM_TRY(check_log_options(options, table.has_primary_key()));
  STROM_TRY(check_merge_options(options, table.schema));
  STROM_TRY(check_kv_options(options, table));
  STROM_TRY(check_tiering_options(options));
  STROM_TRY(check_storage_options(options));
  STROM_TRY(check_topic_options(options, table));
  STROM_TRY(check_partitioning(options, table));
  STROM_TRY(check_column_names(table.schema));
  STROM_TRY(check_statistics(options, table.schema));
  STROM_TRY(model::check_indexes(table.properties, table.schema));
  STROM_TRY(check_lake_table(options, table));
  STROM_TRY(model::check_lake_layout(table));
  STROM_TRY(check_historical_table(options, table));
  return check_key_encoding(options, table);
}

Status validate_alter_properties(const TableInfo& table, std::span<const std::string> keys) {
  std::vector<std::string> fixed;
  for (const std::string& key : keys) {
    if (!model::is_table_property(key)) continue;
    if (key == model::kMirrorKey) {
      return make_error(ErrorCode::kInvalidAlterTable,
                        "'{}' cannot be altered: a mirror sets it, and `strom ingest promote` removes it",
                        key);
    }
    if (!model::is_alterable_table_option(key))
      fixed.push_back("'" + key + (model::is_known_table_option(key) ? "'" : "' (unknown)"));
    if (key == model::kKvStandbyReplicaKey && !table.has_primary_key()) {
      return make_error(ErrorCode::kInvalidAlterTable, "'{}' is for primary-key tables only", key);
    }
  }
  if (!fixed.empty()) {
    return make_error(ErrorCode::kInvalidAlterTable, "these table options can't be altered: {}",
                      fmt::join(fixed, ", "));
  }
  return {};
}

Result<Schema> add_columns(const Schema& schema, const std::vector<model::Column>& columns,
                           std::optional<model::MergeEngine> engine) {
  model::SchemaBuilder builder(schema);
  std::vector<std::string_view> added;
  for (const model::Column& column : columns) {
    if (schema.find(column.name) != nullptr || std::ranges::find(added, column.name) != added.end()) {
      return make_error(ErrorCode::kInvalidAlterTable, "Column {} already exists", column.name);
    }
    if (!column.type.nullable) {
      return make_error(ErrorCode::kUnknownServerError,
                        "column {} must be nullable: existing rows have no value for it", column.name);
    }
    added.push_back(column.name);
    builder.column(column.name, column.type, column.comment, column.agg_function);
  }
  Schema longer = STROM_TRY(builder.build());
  STROM_TRY(check_column_names(longer));
  STROM_TRY(check_aggregation(engine, longer));
  return longer;
}

}  // namespace strom::coordinator
