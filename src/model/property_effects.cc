#include "model/property_effects.h"

#include <algorithm>
#include <array>

#include "base/contains.h"
#include "model/mirror_guard.h"
#include "model/schema_mapping.h"
#include "model/sequence_groups.h"
#include "model/table_options.h"

namespace strom::model {

namespace {

using Reason = std::optional<std::string>;

// Flink's catalog stores these with a table, and its connector reads them.
constexpr auto kConnectorPrefixes = std::to_array<std::string_view>(
    {"schema.", "client.", "scan.", "lookup.", "sink.", "materialized-table.", "bootstrap.servers"});
constexpr auto kStromProperties =
    std::to_array<std::string_view>({kLayoutChangesKey, "strom.lake.accept-gaps"});
// Paimon and Hive have these options, whose names have no dot.
constexpr auto kPlainOptionNames = std::to_array<std::string_view>(
    {"bucket", "buckets", "bucket-key", "primary-key", "partition", "changelog-producer", "ignore-delete",
     "ttl", "retention", "compression", "format", "format-version"});

Reason unless(bool has_effect, std::string_view needed) {
  return has_effect ? Reason() : fmt::format("it needs {}", needed);
}

Reason idle_table_option(const TableDescriptor& table, const TableOptions& options, std::string_view key) {
  if (key == kMergeVersionColumnKey)
    return unless(options.merge_engine == MergeEngine::kVersioned, "table.merge-engine=versioned");
  if (key == kKvTtlHideExpiredKey) return unless(options.kv_ttl.has_value(), kKvTtlKey);
  if (key == kAutoIncrementCacheSizeKey)
    return unless(!table.schema.auto_increment_columns().empty(), "an auto-increment column");
  if (key == kChangelogImageKey || key == "table.kv.format" || key == kKvFormatVersionKey ||
      key == kKvStandbyReplicaKey)
    return unless(table.has_primary_key(), "a primary key");
  if (key.starts_with("table.log.arrow.") && options.log_format != LogFormat::kArrow)
    return unless(false, "table.log.format=ARROW");
  if (key == kZstdLevelKey)
    return unless(options.arrow_compression == ArrowCompression::kZstd,
                  "table.log.arrow.compression.type=ZSTD");
  if (key.starts_with("table.auto-partition.") && key != kAutoPartitionEnabledKey) {
    // A time format alone restricts the values of the partition key.
    const bool describes_time = key != kAutoPartitionNumPrecreateKey && key != kAutoPartitionNumRetentionKey;
    return unless(options.auto_partition.enabled || (describes_time && options.auto_partition.time_format),
                  "table.auto-partition.enabled=true");
  }
  // The lake format also decides how keys are encoded and bucketed.
  if (key.starts_with("table.datalake.") && key != kLakeEnabledKey && key != kLakeFormatKey)
    return unless(options.lake_enabled, "table.datalake.enabled=true");
  return std::nullopt;
}

Reason idle_lake_property(const TableOptions& options, LakeFormat format) {
  if (!options.lake_enabled) return unless(false, "table.datalake.enabled=true");
  if (options.lake_format == format || !options.lake_format) return std::nullopt;
  return fmt::format("the table's lake format is {}", to_string(*options.lake_format));
}

// Flink's connector turns these options into the definition of a table, and stores some of them as well.
Reason idle_flink_option(const TableDescriptor& table, std::string_view key) {
  const std::string* value = table.custom_properties.find(key);
  if (key == "bucket.num") {
    const bool agrees = value != nullptr && *value == std::to_string(table.bucket_count().value_or(0));
    return agrees ? Reason() : "use --buckets, or the option in SQL";
  }
  if (key == "bucket.key")
    return table.bucket_keys().empty() ? "use --bucket-by, or the option in SQL" : Reason();
  if (key == "auto-increment.fields") {
    return table.schema.auto_increment_columns().empty() ? "use --auto-increment, or the option in SQL"
                                                         : Reason();
  }
  const bool is_aggregated = std::ranges::any_of(table.schema.columns(), [&](const Column& column) {
    if (!column.agg_function) return false;
    const std::string prefix = fmt::format("fields.{}.", column.name);
    return key == prefix + "agg" || key.starts_with(prefix + column.agg_function->type + ".");
  });
  if (is_aggregated) return std::nullopt;
  return key.ends_with(".agg") || key.ends_with(".aggregate-function")
             ? "use --aggregate, or fields.COLUMN.agg in SQL's CREATE TABLE"
             : "";
}

}  // namespace

Reason reason_for_no_effect(const TableDescriptor& table, std::string_view key) {
  const auto options = TableOptions::parse(table.properties);
  if (!options.ok()) return std::nullopt;
  if (is_table_property(key)) return idle_table_option(table, *options, key);
  if (is_sequence_group_property(key)) {
    if (is_recorded_sequence_group(table, key)) return std::nullopt;
    return "the servers did not support sequence groups when it was set; set it again";
  }
  for (const LakeFormat format : {LakeFormat::kPaimon, LakeFormat::kIceberg, LakeFormat::kLance}) {
    if (key.starts_with(fmt::format("{}.", to_string(format)))) return idle_lake_property(*options, format);
  }
  if (key == "bucket.num" || key == "bucket.key" || key == "auto-increment.fields" ||
      key.starts_with("fields."))
    return idle_flink_option(table, key);
  if (strom::contains(kStromProperties, key) || is_pipeline_property(key) ||
      std::ranges::any_of(kConnectorPrefixes,
                          [&](std::string_view prefix) { return key.starts_with(prefix); }))
    return std::nullopt;
  return key.contains('.') || strom::contains(kPlainOptionNames, key) ? "" : Reason();
}

}  // namespace strom::model
