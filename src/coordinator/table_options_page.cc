#include "coordinator/table_options_page.h"

#include <array>
#include <optional>
#include <span>
#include <string_view>
#include <type_traits>

#include <fmt/format.h>

#include "base/check.h"
#include "base/quantity.h"
#include "coordinator/validation.h"
#include "model/lake_path.h"
#include "model/table_options.h"

namespace strom::coordinator {
namespace {

template <class Value>
std::string default_cell(const Value& value) {
  if constexpr (std::is_enum_v<Value>) {
    return fmt::format("`{}`", to_string(value));
  } else if constexpr (std::is_same_v<Value, Millis>) {
    return fmt::format("`{}`", format_duration(value));
  } else {
    return fmt::format("`{}`", value);
  }
}

template <class Value>
std::string default_cell(const std::optional<Value>& value) {
  return value ? default_cell(*value) : "not set";
}

std::string default_cell(const model::StatisticsColumns& value) {
  STROM_CHECK(value.mode == model::StatisticsColumns::Mode::kDisabled);
  return "not set";
}

template <auto Member>
std::string table_default(const model::TableOptions& options) {
  return default_cell(options.*Member);
}

template <auto Member>
std::string partition_default(const model::TableOptions& options) {
  return default_cell(options.auto_partition.*Member);
}

std::string lake_name_default(const model::TableOptions& /*options*/) { return "not set"; }

struct DocumentedOption {
  std::string_view key;
  std::string (*default_of)(const model::TableOptions&);
  std::string_view description;
};

using model::AutoPartitionOptions;
using model::TableOptions;

constexpr auto kDocumentedLogOptions = std::to_array<DocumentedOption>({
    {model::kLogTtlKey, table_default<&TableOptions::log_ttl>,
     "Age at which log segments, or a primary-key table's changelog segments, are **deleted**, locally and "
     "in remote storage. `0ms` keeps them indefinitely."},
    {model::kLogLocalTtlKey, table_default<&TableOptions::log_local_ttl>,
     "Age at which a local segment with a [remote copy](remote-storage.md#remote-log) is deleted; at most "
     "`table.log.ttl`, which applies if this is not set. `0ms` disables all deletion by age, including that "
     "of `table.log.ttl`."},
    {model::kTieredLocalSegmentsKey, table_default<&TableOptions::tiered_local_segments>,
     "Number of local segments to keep, including the active one; at least 1. Older segments are deleted "
     "once they have a remote copy."},
    {model::kReplicationFactorKey, table_default<&TableOptions::replication_factor>,
     "Number of [replicas](operations/durability.md#replication) per bucket, from 1 to the number of live "
     "tablet servers. The server option `default.replication.factor` sets the default. Altering it [adds or "
     "removes replicas](operations/scaling.md#change-the-replication-factor)."},
    {model::kLogFormatKey, table_default<&TableOptions::log_format>,
     "Encoding of the log: `ARROW` is columnar and supports column projection; `INDEXED` and `COMPACTED` "
     "store rows."},
    {"table.log.arrow.compression.type", table_default<&TableOptions::arrow_compression>,
     "Compression of an `ARROW` log: `NONE`, `LZ4_FRAME` or `ZSTD`."},
    {model::kZstdLevelKey, table_default<&TableOptions::zstd_level>, "Compression level of `ZSTD`, 1 to 22."},
    {model::kStatisticsColumnsKey, table_default<&TableOptions::statistics>,
     "Comma-separated list of the columns of a log table for which writers record statistics per batch, or "
     "`*` for all. Filter pushdown uses them to skip batches."},
});

constexpr auto kDocumentedKvOptions = std::to_array<DocumentedOption>({
    {model::kMergeEngineKey, table_default<&TableOptions::merge_engine>,
     "How a write combines with the existing row: `first_row`, `versioned` or `aggregation`. If not set, the "
     "last write wins."},
    {model::kMergeVersionColumnKey, table_default<&TableOptions::merge_version_column>,
     "Version column of the `versioned` merge engine: INT, BIGINT, TIMESTAMP or TIMESTAMP_LTZ."},
    {model::kDeleteBehaviorKey, table_default<&TableOptions::delete_behavior>,
     "Effect of a delete: `allow`, `ignore`, or `disable`, which returns an error. If not set, it is "
     "`ignore` with a merge engine and `allow` without. `first_row` and `versioned` reject `allow`."},
    {model::kChangelogImageKey, table_default<&TableOptions::changelog_image>,
     "Content of the [changelog](formats/changelog.md): `FULL` records an update as the old and the new row, "
     "`WAL` as the new row only. The `aggregation` merge engine needs `FULL`."},
    {model::kKvTtlKey, table_default<&TableOptions::kv_ttl>,
     "Row TTL: the age at which a row is **deleted**, at least 1 ms. If not set, rows never expire."},
    {model::kKvTtlTimeColumnKey, table_default<&TableOptions::kv_ttl_time_column>,
     "Column from which the row TTL counts: BIGINT (epoch milliseconds), TIMESTAMP or TIMESTAMP_LTZ. If not "
     "set, it counts from the row's last change."},
    {model::kKvRejectMisroutedKeysKey, table_default<&TableOptions::kv_reject_misrouted_keys>,
     "Whether a write fails if the client sent a key to the [wrong bucket](compat.md#known-client-issues)."},
    {model::kKvStandbyReplicaKey, table_default<&TableOptions::kv_standby_replica>,
     "Whether one follower per bucket keeps a [standby KV store](operations/durability.md#standby-replicas) "
     "for fast failover. An existing table without the property has none."},
    {model::kAutoIncrementCacheSizeKey, table_default<&TableOptions::auto_increment_cache_size>,
     "Number of auto-increment values that a bucket reserves at a time, 1 to 10^12."},
    {"table.kv.format", table_default<&TableOptions::kv_format>,
     "Row encoding in the KV store: `COMPACTED` or `INDEXED`. An `INDEXED` log needs `INDEXED`."},
    {model::kKvFormatVersionKey, table_default<&TableOptions::kv_format_version>,
     "Version of the [key encoding](formats/key.md), 1 or 2. An existing table without the property has 1."},
    {model::kKvValueLayoutKey, table_default<&TableOptions::kv_value_layout>,
     "Version of the [value layout](formats/kv-state.md#keys-and-values): 1 (plain) or 2 (tagged). If not "
     "set, it is 2 with a row TTL, which needs that layout, and 1 without."},
});

constexpr auto kDocumentedPartitionOptions = std::to_array<DocumentedOption>({
    {model::kAutoPartitionEnabledKey, partition_default<&AutoPartitionOptions::enabled>,
     "Whether the coordinator creates and drops the partitions of a partitioned table by time."},
    {model::kAutoPartitionNumRetentionKey, partition_default<&AutoPartitionOptions::num_retention>,
     "Number of past time units to retain. Older partitions are **dropped**; a negative value retains all."},
    {model::kAutoPartitionNumPrecreateKey, partition_default<&AutoPartitionOptions::num_precreate>,
     "Number of partitions to create in advance, counting the current one; at most `max.partition.num`. With "
     "several partition keys it defaults to 0, and must be 0."},
    {model::kAutoPartitionTimeUnitKey, partition_default<&AutoPartitionOptions::unit>,
     "Time span of a partition: `YEAR`, `QUARTER`, `MONTH`, `DAY` or `HOUR`."},
    {model::kAutoPartitionKeyKey, partition_default<&AutoPartitionOptions::key>,
     "Partition key that holds the time. A table with several partition keys must set it."},
    {model::kAutoPartitionTimeFormatKey, partition_default<&AutoPartitionOptions::time_format>,
     "Pattern of partition values. If not set, it is `yyyy`, `yyyyQ`, `yyyyMM`, `yyyyMMdd` or `yyyyMMddHH`, "
     "by time unit. A DATE key needs `yyyy-MM-dd` and the unit `DAY`."},
    {model::kAutoPartitionTimeZoneKey, partition_default<&AutoPartitionOptions::time_zone>,
     "Time zone in which partitions begin, such as `Europe/Berlin`. If not set, it is the server's."},
});

constexpr auto kDocumentedLakeOptions = std::to_array<DocumentedOption>({
    {model::kLakeEnabledKey, table_default<&TableOptions::lake_enabled>,
     "Whether the table is tiered into the [lake](lakehouse.md)."},
    {model::kLakeFormatKey, table_default<&TableOptions::lake_format>,
     "Lake format: `paimon`, `iceberg` or `lance`. It must equal the server option `datalake.format` if that "
     "is set, and otherwise defaults to `paimon`. A log table without a format and without a bucket key "
     "gets one when its lake is enabled."},
    {model::kLakeFreshnessKey, table_default<&TableOptions::lake_freshness>,
     "Time within which a write should reach the lake, at least 1 ms."},
    {model::kLakeAutoCompactionKey, table_default<&TableOptions::lake_auto_compaction>,
     "Whether the tiering worker compacts the lake table. With built-in tiering, it is set to `true` when "
     "the lake is first enabled."},
    {model::kLakeAutoExpireSnapshotKey, table_default<&TableOptions::lake_auto_expire_snapshot>,
     "Whether the tiering worker expires old lake snapshots and deletes orphan files. With built-in tiering, "
     "it is set to `true` when the lake is first enabled."},
    {model::kLakeReleaseLogAfterKey, table_default<&TableOptions::lake_release_log_after>,
     "Time after reaching the lake at which log segments are deleted, whatever their TTL."},
    {model::kLakeHistoricalPartitionKey, table_default<&TableOptions::lake_historical_partition>,
     "Whether partitions that auto-partitioning has dropped still accept writes and lookups, through the "
     "lake."},
    {model::kLakeDatabaseNameKey, lake_name_default,
     "Database of the Paimon table, if it differs from this table's. It is fixed while the lake is enabled, "
     "and after its first snapshot."},
    {model::kLakeTableNameKey, lake_name_default,
     "Name of the Paimon table, if it differs from this table's. It is fixed while the lake is enabled, and "
     "after its first snapshot."},
});

constexpr std::string_view kTableOptionsIntroduction = R"(# Table options

<!-- Generated by ./dev gen. Edit a description in src/coordinator/table_options_page.cc. -->

Set options when you create a table, and change the alterable ones at any time:

    strom table create clicks --column 'id BIGINT' --set table.log.ttl=30d
    strom table alter clicks --set table.log.ttl=90d
    strom table alter clicks --unset table.log.ttl

In Flink SQL they go into the `WITH` clause. Durations are written as `500ms`, `10 min` or `7d`, and the
values of an enumeration in any case. [Designing a table](tables.md) explains the choices.
)";

constexpr std::string_view kCustomPropertiesSection = R"(
## Custom properties

An unknown key that starts with `table.` is rejected. Any other key is stored as a custom property, and
these have an effect:

| Key | Description |
|---|---|
| `strom.schema.layout-changes` | `true` allows [dropping, widening and moving columns](changing-tables.md). |
| `paimon.X`, `iceberg.X` | Becomes the option `X` of the lake table. |
)";

// Returns the options of a new primary-key table that sets none, with the defaults that the coordinator adds.
TableOptions new_table_options() {
  model::TableDescriptor table{.schema = model::SchemaBuilder()
                                             .column("id", model::DataType::big_int())
                                             .primary_key({"id"})
                                             .build()
                                             .value()};
  return TableOptions::parse(apply_system_defaults(std::move(table), {}).value().properties).value();
}

std::string table_options_section(std::string_view title, std::span<const DocumentedOption> options) {
  const TableOptions defaults = new_table_options();
  std::string text =
      fmt::format("\n## {}\n\n| Key | Default | Alterable | Description |\n|---|---|---|---|\n", title);
  for (const DocumentedOption& option : options) {
    STROM_CHECK(model::is_known_table_option(option.key));
    text += fmt::format("| `{}` | {} | {} | {} |\n", option.key, option.default_of(defaults),
                        model::is_alterable_table_option(option.key) ? "yes" : "no", option.description);
  }
  return text;
}

std::string topic_options_section() {
  std::string text =
      "\n## Kafka topics\n\nOnly the table of a [topic](kafka.md#topic-settings) may have these.\n\n"
      "| Key | Default | Alterable | Description |\n|---|---|---|---|\n";
  for (const model::TopicOption& option : model::topic_options()) {
    text += fmt::format("| `{}` | {} | {} | {} |\n", option.key,
                        option.default_text.empty() ? "not set" : default_cell(option.default_text),
                        model::is_alterable_table_option(option.key) ? "yes" : "no", option.description);
  }
  return text;
}

}  // namespace

std::string render_table_options_page() {
  return fmt::format("{}{}{}{}{}{}{}", kTableOptionsIntroduction,
                     table_options_section("Log and retention", kDocumentedLogOptions),
                     table_options_section("Primary-key tables", kDocumentedKvOptions),
                     table_options_section("Auto-partitioning", kDocumentedPartitionOptions),
                     table_options_section("Lake", kDocumentedLakeOptions), topic_options_section(),
                     kCustomPropertiesSection);
}

}  // namespace strom::coordinator
