#include "coordinator/validation_rules.h"

#include <algorithm>
#include <array>

#include <fmt/ranges.h>

#include "coordinator/lake/rules.h"
#include "format/key/key_encoder.h"
#include "model/aggregate_function.h"
#include "model/auto_partition.h"
#include "model/names.h"
#include "model/partition.h"

namespace strom::coordinator {

using model::AutoPartitionOptions;
using model::Schema;
using model::TableDescriptor;
using model::TableOptions;
using model::TypeRoot;

namespace {

constexpr ErrorCode kTable = ErrorCode::kInvalidTable;
constexpr ErrorCode kConfig = ErrorCode::kInvalidConfig;
constexpr int64_t kMostReservedIds =
    1'000'000'000'000;  // at once: millions of reservations fit into a BIGINT

constexpr model::Timestamp kSampleTime(1'893'456'000'000);  // 2030-01-01T00:00Z, the start of every time unit

// Columns that readers add to the rows of a table.
constexpr auto kSystemColumns = std::to_array<std::string_view>(
    {"__offset", "__timestamp", "__bucket", "_change_type", "_log_offset", "_commit_timestamp"});

Status check_version_column(const TableOptions& options, const Schema& schema) {
  if (!options.merge_version_column) {
    return make_error(kConfig, "'{}' must be set for the merge engine 'versioned'",
                      model::kMergeVersionColumnKey);
  }
  const model::Column* column = schema.find(*options.merge_version_column);
  if (column == nullptr) {
    return make_error(kConfig, "'{}' names the unknown column '{}'", model::kMergeVersionColumnKey,
                      *options.merge_version_column);
  }
  TypeRoot root = column->type.root;
  if (root != TypeRoot::kInteger && root != TypeRoot::kBigInt && root != TypeRoot::kTimestamp &&
      root != TypeRoot::kTimestampLtz) {
    return make_error(kConfig,
                      "version column '{}' must be INT, BIGINT, TIMESTAMP or TIMESTAMP_LTZ, found {}",
                      column->name, column->type);
  }
  return {};
}

Status check_merge_engine(const TableOptions& options, const Schema& schema) {
  if (!options.merge_engine) return {};
  if (!schema.has_primary_key()) {
    return make_error(kConfig, "'{}' is for primary-key tables only", model::kMergeEngineKey);
  }
  if (*options.merge_engine == model::MergeEngine::kVersioned) return check_version_column(options, schema);
  if (*options.merge_engine != model::MergeEngine::kAggregation) return {};
  if (options.changelog_image == model::ChangelogImage::kWal) {
    return make_error(kConfig, "'{}' must be FULL for the merge engine 'aggregation'",
                      model::kChangelogImageKey);
  }
  return check_aggregation(options.merge_engine, schema);
}

Status check_delete_behavior(const TableOptions& options, bool has_primary_key) {
  if (!options.delete_behavior) return {};
  if (!has_primary_key) {
    return make_error(kConfig, "'{}' is for primary-key tables only", model::kDeleteBehaviorKey);
  }
  bool no_deletes = options.merge_engine == model::MergeEngine::kFirstRow ||
                    options.merge_engine == model::MergeEngine::kVersioned;
  if (no_deletes && *options.delete_behavior == model::DeleteBehavior::kAllow) {
    return make_error(kConfig, "'{}' must be 'ignore' or 'disable' for the merge engine {}, found 'allow'",
                      model::kDeleteBehaviorKey, to_string(*options.merge_engine));
  }
  return {};
}

bool is_blank(const std::optional<std::string>& text) {
  return !text || text->find_first_not_of(" \t\r\n") == std::string::npos;
}

Status check_several_keys(const AutoPartitionOptions& options, const std::vector<std::string>& keys) {
  if (is_blank(options.key)) {
    return make_error(kTable, "'{}' must name the time partition key, one of {}", model::kAutoPartitionKeyKey,
                      model::print_names(keys));
  }
  if (!model::contains(keys, *options.key)) {
    return make_error(kTable, "'{}' names '{}', which is not a partition key; valid values: {}",
                      model::kAutoPartitionKeyKey, *options.key, model::print_names(keys));
  }
  if (options.num_precreate > 0) {
    return make_error(kTable, "'{}' must be 0 for a table with several partition keys, found {}",
                      model::kAutoPartitionNumPrecreateKey, options.num_precreate);
  }
  return {};
}

// A DATE column has one form as a partition value, and one day as its step.
Status check_date_key(const AutoPartitionOptions& options, const TableDescriptor& table) {
  const std::string& key = is_blank(options.key) ? table.partition_keys[0] : *options.key;
  const model::Column* column = table.schema.find(key);
  if (column == nullptr || column->type.root != TypeRoot::kDate) return {};
  if (options.unit != model::AutoPartitionUnit::kDay) {
    return make_error(kTable, "'{}' must be DAY for the partition key '{}' of type DATE, found {}",
                      model::kAutoPartitionTimeUnitKey, key, to_string(options.unit));
  }
  if (options.time_format != "yyyy-MM-dd") {
    return make_error(kTable, "'{}' must be 'yyyy-MM-dd' for the partition key '{}' of type DATE, found '{}'",
                      model::kAutoPartitionTimeFormatKey, key, options.format());
  }
  return {};
}

// Whether a column of this type can hold a value that gives the partition value `text`.
bool can_hold_time(const model::DataType& type, const std::string& text) {
  const bool digits = text.find_first_not_of("0123456789") == std::string::npos;
  const bool number = digits && !text.starts_with('0');
  const bool hex = text.size() % 2 == 0 && text.find_first_not_of("0123456789abcdef") == std::string::npos;
  const auto fits = [&](int64_t most) {
    const std::string limit = std::to_string(most);
    return number && std::pair(text.size(), text) <= std::pair(limit.size(), limit);
  };
  switch (type.root) {
    case TypeRoot::kString:
    case TypeRoot::kDate:  // check_date_key() has its rules
      return true;
    case TypeRoot::kChar:
      return std::ssize(text) <= type.length;
    case TypeRoot::kSmallInt:
      return fits(INT16_MAX);
    case TypeRoot::kInteger:
      return fits(INT32_MAX);
    case TypeRoot::kBigInt:
      return fits(INT64_MAX);
    case TypeRoot::kBytes:
      return hex;
    case TypeRoot::kBinary:
      return hex && std::ssize(text) / 2 == type.length;
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return text == model::partition_value_of_timestamp(kSampleTime.value, 0);
    default:
      return false;
  }
}

// The coordinator creates only partitions in the time format, so rows must be able to name one.
Status check_time_key(const AutoPartitionOptions& options, const TableDescriptor& table) {
  const std::string& key = options.time_key(table.partition_keys);
  if (!model::contains(table.partition_keys, key)) {
    if (!options.enabled) return {};
    return make_error(kTable, "'{}' names '{}', which is not a partition key; valid values: {}",
                      model::kAutoPartitionKeyKey, key, model::print_names(table.partition_keys));
  }
  const model::DataType& type = table.schema.find(key)->type;
  const std::string sample = model::auto_partition_value(options, model::TimeZone(), kSampleTime, 0);
  if (can_hold_time(type, sample)) return {};
  return make_error(kTable,
                    "partition key '{}' of type {} cannot hold values in the time format '{}', such as {}; "
                    "partition by a STRING or DATE column, or set neither '{}' nor '{}'",
                    key, type, options.format(), sample, model::kAutoPartitionEnabledKey,
                    model::kAutoPartitionTimeFormatKey);
}

// Returns the table option that holds a setting with Kafka's name, such as table.log.ttl for retention.ms.
std::optional<std::string_view> option_of_topic_setting(std::string_view name) {
  if (name == "retention.ms") return model::kLogTtlKey;
  if (name == "local.retention.ms") return model::kLogLocalTtlKey;
  const auto* option = model::find_topic_option(fmt::format("{}{}", model::kTopicOptionPrefix, name));
  if (option == nullptr || option->key == model::kKafkaTopicKey || option->key == model::kStartOffsetsKey)
    return std::nullopt;
  return option->key;
}

}  // namespace

Status check_key_types(const Schema& schema, const std::vector<std::string>& columns, std::string_view role) {
  for (const std::string& name : columns) {
    const model::Column* column = schema.find(name);
    if (column == nullptr) return make_error(kTable, "{} column '{}' not found in the schema", role, name);
    if (column->type.is_nested()) {
      return make_error(kTable, "{} column '{}' can't be of type {}: ARRAY, MAP and ROW can't be keys", role,
                        name, column->type);
    }
  }
  return {};
}

Status check_distribution(const TableDescriptor& table, int32_t max_buckets) {
  if (!table.bucket_count()) return make_error(kTable, "the table has no bucket count");
  int32_t buckets = *table.bucket_count();
  if (buckets > max_buckets) {
    return make_error(ErrorCode::kBucketMaxNum,
                      "Bucket count {} exceeds the maximum of {} for a table or a partition (max.bucket.num)",
                      buckets, max_buckets);
  }
  if (buckets < 1) return make_error(kTable, "the bucket count must be at least 1, found {}", buckets);
  return check_key_types(table.schema, table.bucket_keys(), "bucket key");
}

Status check_log_options(const TableOptions& options, bool has_primary_key) {
  if (!options.replication_factor) {
    return make_error(kConfig, "'{}' is missing", model::kReplicationFactorKey);
  }
  if (*options.replication_factor <= 0) {
    return make_error(kConfig, "'{}' must be greater than 0, found {}", model::kReplicationFactorKey,
                      *options.replication_factor);
  }
  if (has_primary_key && options.kv_format == model::KvFormat::kCompacted &&
      options.log_format == model::LogFormat::kIndexed) {
    return make_error(kConfig,
                      "'{}' of a primary-key table must be ARROW or COMPACTED when its key-value format is "
                      "COMPACTED, found INDEXED",
                      model::kLogFormatKey);
  }
  if (options.zstd_level < 1 || options.zstd_level > 22) {
    return make_error(kConfig, "'{}' must be between 1 and 22, found {}", model::kZstdLevelKey,
                      options.zstd_level);
  }
  return {};
}

Status check_aggregation(std::optional<model::MergeEngine> engine, const Schema& schema) {
  for (const model::Column& column : schema.columns()) {
    if (!column.agg_function) continue;
    if (engine != model::MergeEngine::kAggregation) {
      return make_error(
          kConfig,
          "column '{}' has the aggregation function '{}', which only tables with the merge engine "
          "'aggregation' may have",
          column.name, column.agg_function->type);
    }
    STROM_TRY(aggregate_of(column));
  }
  return {};
}

Status check_merge_options(const TableOptions& options, const Schema& schema) {
  if (options.merge_engine != model::MergeEngine::kAggregation) {
    STROM_TRY(check_aggregation(options.merge_engine, schema));
  }
  STROM_TRY(check_merge_engine(options, schema));
  if (options.auto_increment_cache_size < 1 || options.auto_increment_cache_size > kMostReservedIds) {
    return make_error(kConfig, "'{}' must be from 1 to {}, found {}", model::kAutoIncrementCacheSizeKey,
                      kMostReservedIds, options.auto_increment_cache_size);
  }
  return check_delete_behavior(options, schema.has_primary_key());
}

Status check_key_encoding(const TableOptions& options, const TableDescriptor& table) {
  if (!table.has_primary_key()) return {};
  const std::vector<std::string> columns = model::physical_primary_key(table.schema, table.partition_keys);
  const format::PrimaryKeyRule rule{.lake = options.lake_format,
                                    .kv_format_version = options.kv_format_version.value_or(1),
                                    .default_bucket_key = table.bucket_keys() == columns};
  const format::KeyEncoding encoding = STROM_TRY(format::primary_key_encoding(rule));
  if (encoding == format::KeyEncoding::kIceberg && rule.default_bucket_key && columns.size() > 1)
    return iceberg_bucket_key_error(columns.size());
  STROM_TRY(format::KeyEncoder::make(encoding, table.schema.row_type(), columns));
  return {};
}

Status check_tiering_options(const TableOptions& options) {
  if (options.tiered_local_segments <= 0) {
    return make_error(kConfig, "'{}' must be greater than 0, found {}", model::kTieredLocalSegmentsKey,
                      options.tiered_local_segments);
  }
  Millis local = options.log_local_ttl.value_or(Millis(0));
  // Kafka accepts that for a topic without tiered storage.
  if (options.log_ttl > Millis(0) && local > options.log_ttl && options.topic.name.empty()) {
    return make_error(kConfig, "'{}' must not be longer than '{}'", model::kLogLocalTtlKey,
                      model::kLogTtlKey);
  }
  return {};
}

Status check_topic_options(const TableOptions& options, const TableDescriptor& table) {
  const bool is_topic = !options.topic.name.empty();
  for (const auto& [key, value] : table.properties) {
    if (model::find_topic_option(key) != nullptr && !is_topic && key != model::kStartOffsetsKey)
      return make_error(kConfig, "'{}' is for Kafka topics only", key);
  }
  // As a custom property, a topic setting would have no effect.
  for (const auto& [key, value] : table.custom_properties) {
    if (const auto option = is_topic ? option_of_topic_setting(key) : std::nullopt)
      return make_error(kConfig, "{} is the name that Kafka's tools use; set {} instead", key, *option);
  }
  if (options.topic.min_compaction_lag <= options.topic.max_compaction_lag) return {};
  return make_error(kConfig, "min.compaction.lag.ms must not exceed max.compaction.lag.ms");
}

Status check_partitioning(const TableOptions& options, const TableDescriptor& table) {
  const AutoPartitionOptions& automatic = options.auto_partition;
  if (!table.is_partitioned()) {
    if (!automatic.enabled) return {};
    return make_error(kConfig, "'{}' is for partitioned tables only: set it to false, or add a partition key",
                      model::kAutoPartitionEnabledKey);
  }
  for (const std::string& key : table.partition_keys) {
    const model::Column* column = table.schema.find(key);
    if (column == nullptr) return make_error(kTable, "partition key '{}' not found in the schema", key);
    if (!model::is_partition_key_type(column->type.root)) {
      return make_error(
          kTable,
          "partition key '{}' can't be of type {}: DECIMAL, ARRAY, MAP and ROW can't be partition keys", key,
          column->type);
    }
  }
  if (automatic.time_format) {
    Status format = validate_time_format(*automatic.time_format, automatic.unit);
    if (!format.ok()) {
      return make_error(kTable, "'{}': {}", model::kAutoPartitionTimeFormatKey, format.error().message);
    }
  }
  if (!automatic.enabled) return automatic.time_format ? check_time_key(automatic, table) : Status();
  if (table.partition_keys.size() > 1) STROM_TRY(check_several_keys(automatic, table.partition_keys));
  STROM_TRY(check_time_key(automatic, table));
  STROM_TRY(check_date_key(automatic, table));
  Result<model::TimeZone> zone = automatic.zone();
  if (!zone.ok())
    return make_error(kConfig, "'{}': {}", model::kAutoPartitionTimeZoneKey, zone.error().message);
  return {};
}

Status check_column_names(const Schema& schema) {
  for (const model::Column& column : schema.columns()) {
    if (std::ranges::find(kSystemColumns, column.name) == kSystemColumns.end()) continue;
    return make_error(kTable, "column name '{}' is reserved; the system columns are {}", column.name,
                      fmt::join(kSystemColumns, ", "));
  }
  return {};
}

Status check_statistics(const TableOptions& options, const Schema& schema) {
  using Mode = model::StatisticsColumns::Mode;
  if (options.statistics.mode == Mode::kDisabled) return {};
  if (schema.has_primary_key()) {
    return make_error(kConfig, "'{}' is for log tables only", model::kStatisticsColumnsKey);
  }
  if (options.statistics.mode == Mode::kAll) return {};
  if (options.statistics.columns.empty()) {
    return make_error(kConfig, "'{}' names no column: use '*' for all, or remove it",
                      model::kStatisticsColumnsKey);
  }
  for (const std::string& name : options.statistics.columns) {
    const model::Column* column = schema.find(name);
    if (column == nullptr) {
      return make_error(kConfig, "'{}' names the unknown column '{}'", model::kStatisticsColumnsKey, name);
    }
    TypeRoot root = column->type.root;
    if (column->type.is_nested() || root == TypeRoot::kBinary || root == TypeRoot::kBytes) {
      return make_error(kConfig,
                        "'{}' names '{}' of type {}, which has no statistics: BINARY, BYTES, ARRAY, MAP and "
                        "ROW have none",
                        model::kStatisticsColumnsKey, name, column->type);
    }
  }
  return {};
}

}  // namespace strom::coordinator
