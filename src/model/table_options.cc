#include "model/table_options.h"

#include <algorithm>
#include <array>
#include <functional>
#include <span>

#include <fmt/ranges.h>

#include "base/parse_integer.h"
#include "base/quantity.h"
#include "base/strings.h"
#include "model/lake_layout.h"
#include "model/lake_path.h"
#include "model/mirror.h"
#include "model/names.h"
#include "model/sequence_groups.h"
#include "model/table_index.h"

namespace strom::model {
namespace {

constexpr auto kLogFormats = std::to_array<std::string_view>({"ARROW", "INDEXED", "COMPACTED"});
constexpr auto kKvFormats = std::to_array<std::string_view>({"COMPACTED", "INDEXED"});
constexpr auto kCompressions = std::to_array<std::string_view>({"NONE", "LZ4_FRAME", "ZSTD"});
constexpr auto kMergeEngines = std::to_array<std::string_view>({"FIRST_ROW", "VERSIONED", "AGGREGATION"});
constexpr auto kDeleteBehaviors = std::to_array<std::string_view>({"ALLOW", "IGNORE", "DISABLE"});
constexpr auto kChangelogImages = std::to_array<std::string_view>({"FULL", "WAL"});
constexpr auto kLakeFormats = std::to_array<std::string_view>({"paimon", "lance", "iceberg", "hudi"});
constexpr auto kStorages = std::to_array<std::string_view>({"replicated", "object"});
constexpr auto kTimeUnits = std::to_array<std::string_view>({"YEAR", "QUARTER", "MONTH", "DAY", "HOUR"});
constexpr auto kBooleans = std::to_array<std::string_view>({"false", "true"});

template <class Enum, size_t N>
std::string_view name_of(const std::array<std::string_view, N>& names, Enum value) {
  return names[static_cast<size_t>(value)];
}

Error wrong(std::string_view key, std::string_view value, std::string_view expected) {
  return make_error(ErrorCode::kInvalidConfig, "Invalid value '{}' for config '{}': expected {}", value, key,
                    expected);
}

// The type of an option's value: options without a default are optionals.
template <class To>
struct ValueOf {
  using type = To;
};
template <class Value>
struct ValueOf<std::optional<Value>> {
  using type = Value;
};

template <class To>
Status read_enum(std::string_view key, const std::string& value, std::span<const std::string_view> names,
                 To& to) {
  auto at =
      std::ranges::find_if(names, [&](std::string_view name) { return equal_ignoring_case(name, value); });
  if (at == names.end()) return wrong(key, value, fmt::format("one of {}", fmt::join(names, ", ")));
  to = static_cast<typename ValueOf<To>::type>(at - names.begin());
  return {};
}

template <class To>
Status read_number(std::string_view key, const std::string& value, To& to) {
  using Number = ValueOf<To>::type;
  std::string_view digits = value;
  if (digits.size() > 1 && digits[0] == '+' && digits[1] != '-') digits.remove_prefix(1);
  const auto number = parse_integer<Number>(digits);
  if (!number) return wrong(key, value, fmt::format("a {}-bit integer", 8 * sizeof(Number)));
  to = *number;
  return {};
}

Status read_text(std::string_view, const std::string& value, std::optional<std::string>& to) {
  to = value;
  return {};
}

Status read_rack(std::string_view key, const std::string& value, std::string& to) {
  if (value.empty()) return wrong(key, value, "the name of a rack; reset the option to allow any rack");
  to = value;
  return {};
}

template <class To>
Status read_duration(std::string_view key, const std::string& value, To& to) {
  Result<Millis> parsed = parse_duration(value);
  if (!parsed.ok())
    return make_error(ErrorCode::kInvalidConfig, "Invalid value for config '{}': {}", key,
                      parsed.error().message);
  to = *parsed;
  return {};
}

Status read_statistics(std::string_view, std::string_view text, StatisticsColumns& to) {
  to = {};
  if (trim(text, " \t") == "*") {
    to.mode = StatisticsColumns::Mode::kAll;
    return {};
  }
  to.mode = StatisticsColumns::Mode::kChosen;
  for (const std::string_view column : split(text, ',', " \t")) {
    if (!column.empty()) to.columns.emplace_back(column);
  }
  return {};
}

// lake_path() reads the value.
Status check_lake_name(std::string_view key, const std::string& value) {
  const std::optional<std::string> reason = invalid_name_reason(value);
  if (!reason) return {};
  return make_error(key == kLakeTableNameKey ? ErrorCode::kInvalidTable : ErrorCode::kInvalidDatabase,
                    "invalid name '{}' in '{}': {}", value, key, *reason);
}

// LakeLayout holds the value.
Status check_layout_option(std::string_view key, const std::string& value, TableOptions& /*to*/) {
  STROM_TRY(LakeLayout::parse({{std::string(key), value}}));
  return {};
}

// sequence_groups() reads the value.
Status check_sequence_groups(std::string_view key, const std::string& value) {
  STROM_TRY(sequence_groups({{std::string(key), value}}, Schema()));
  return {};
}

Status check_mirror_mark(std::string_view, const std::string& value, TableOptions&) {
  STROM_TRY(MirrorMark::parse(value));
  return {};
}

// A known key: how its value is read into the options, and whether ALTER TABLE may change it.
struct Option {
  std::string_view key;
  bool alterable;
  Status (*read)(std::string_view key, const std::string& value, TableOptions& to);
};

#define STROM_READ(call) \
  [](std::string_view key, const std::string& value, TableOptions& to) -> Status { return call; }
constexpr auto kOptions = std::to_array<Option>({
    {kReplicationFactorKey, true, STROM_READ(read_number(key, value, to.replication_factor))},
    {kLogFormatKey, false, STROM_READ(read_enum(key, value, kLogFormats, to.log_format))},
    {"table.log.arrow.compression.type", false,
     STROM_READ(read_enum(key, value, kCompressions, to.arrow_compression))},
    {kZstdLevelKey, false, STROM_READ(read_number(key, value, to.zstd_level))},
    {kStorageKey, false, STROM_READ(read_enum(key, value, kStorages, to.storage))},
    {kLeaderRackKey, true, STROM_READ(read_rack(key, value, to.leader_rack))},
    {kLogTtlKey, true, STROM_READ(read_duration(key, value, to.log_ttl))},
    {kLogLocalTtlKey, true, STROM_READ(read_duration(key, value, to.log_local_ttl))},
    {kTieredLocalSegmentsKey, true, STROM_READ(read_number(key, value, to.tiered_local_segments))},
    {kAutoPartitionEnabledKey, true, STROM_READ(read_enum(key, value, kBooleans, to.auto_partition.enabled))},
    {kAutoPartitionKeyKey, false, STROM_READ(read_text(key, value, to.auto_partition.key))},
    {kAutoPartitionTimeUnitKey, false, STROM_READ(read_enum(key, value, kTimeUnits, to.auto_partition.unit))},
    {kAutoPartitionTimeFormatKey, false, STROM_READ(read_text(key, value, to.auto_partition.time_format))},
    {kAutoPartitionTimeZoneKey, false, STROM_READ(read_text(key, value, to.auto_partition.time_zone))},
    {kAutoPartitionNumPrecreateKey, true,
     STROM_READ(read_number(key, value, to.auto_partition.num_precreate))},
    {kAutoPartitionNumRetentionKey, true,
     STROM_READ(read_number(key, value, to.auto_partition.num_retention))},
    {kStatisticsColumnsKey, true, STROM_READ(read_statistics(key, value, to.statistics))},
    {"table.kv.format", false, STROM_READ(read_enum(key, value, kKvFormats, to.kv_format))},
    {kKvFormatVersionKey, false, STROM_READ(read_number(key, value, to.kv_format_version))},
    {kKvValueLayoutKey, false, STROM_READ(read_number(key, value, to.kv_value_layout))},
    {kKvTtlKey, false, STROM_READ(read_duration(key, value, to.kv_ttl))},
    {kKvTtlTimeColumnKey, false, STROM_READ(read_text(key, value, to.kv_ttl_time_column))},
    {kKvRejectMisroutedKeysKey, true,
     STROM_READ(read_enum(key, value, kBooleans, to.kv_reject_misrouted_keys))},
    {kKvStandbyReplicaKey, true, STROM_READ(read_enum(key, value, kBooleans, to.kv_standby_replica))},
    {kMergeEngineKey, false, STROM_READ(read_enum(key, value, kMergeEngines, to.merge_engine))},
    {kMergeVersionColumnKey, false, STROM_READ(read_text(key, value, to.merge_version_column))},
    {kSequenceGroupsKey, false, STROM_READ(((void)to, check_sequence_groups(key, value)))},
    {kDeleteBehaviorKey, false, STROM_READ(read_enum(key, value, kDeleteBehaviors, to.delete_behavior))},
    {kAutoIncrementCacheSizeKey, false, STROM_READ(read_number(key, value, to.auto_increment_cache_size))},
    {kChangelogImageKey, false, STROM_READ(read_enum(key, value, kChangelogImages, to.changelog_image))},
    {kLakeEnabledKey, true, STROM_READ(read_enum(key, value, kBooleans, to.lake_enabled))},
    {kLakeHistoricalPartitionKey, true,
     STROM_READ(read_enum(key, value, kBooleans, to.lake_historical_partition))},
    {kLakeFormatKey, false, STROM_READ(read_enum(key, value, kLakeFormats, to.lake_format))},
    {kLakeDatabaseNameKey, true, STROM_READ(((void)to, check_lake_name(key, value)))},
    {kLakeTableNameKey, true, STROM_READ(((void)to, check_lake_name(key, value)))},
    {kLakeFreshnessKey, true, STROM_READ(read_duration(key, value, to.lake_freshness))},
    {kLakeAutoCompactionKey, true, STROM_READ(read_enum(key, value, kBooleans, to.lake_auto_compaction))},
    {kLakeAutoExpireSnapshotKey, true,
     STROM_READ(read_enum(key, value, kBooleans, to.lake_auto_expire_snapshot))},
    {kLakeReleaseLogAfterKey, true, STROM_READ(read_duration(key, value, to.lake_release_log_after))},
    {kLakePartitionByKey, true, check_layout_option},
    {kLakePartitionRetentionKey, true, check_layout_option},
    {kLakeSortByKey, true, check_layout_option},
    {kMirrorKey, false, check_mirror_mark},
});
#undef STROM_READ

const Option* find_option(std::string_view key) {
  auto at = std::ranges::find(kOptions, key, &Option::key);
  return at == kOptions.end() ? nullptr : &*at;
}

}  // namespace

std::string_view to_string(LogFormat value) { return name_of(kLogFormats, value); }
std::string_view to_string(KvFormat value) { return name_of(kKvFormats, value); }
std::string_view to_string(ArrowCompression value) { return name_of(kCompressions, value); }
std::string_view to_string(MergeEngine value) { return name_of(kMergeEngines, value); }
std::string_view to_string(DeleteBehavior value) { return name_of(kDeleteBehaviors, value); }
std::string_view to_string(ChangelogImage value) { return name_of(kChangelogImages, value); }
std::string_view to_string(LakeFormat value) { return name_of(kLakeFormats, value); }
std::string_view to_string(TableStorage value) { return name_of(kStorages, value); }

Result<TableOptions> TableOptions::parse(const Properties& properties) {
  TableOptions options;
  for (const auto& [key, value] : properties) {
    if (const Option* option = find_option(key)) STROM_TRY(option->read(key, value, options));
    const TopicOption* setting = find_topic_option(key);
    if (setting != nullptr && !setting->read(value, options.topic))
      return wrong(key, value, setting->expected);
  }
  return options;
}

bool is_known_table_option(std::string_view key) {
  return find_option(key) != nullptr || find_topic_option(key) != nullptr || is_index_key(key);
}

bool is_alterable_table_option(std::string_view key) {
  if (find_topic_option(key) != nullptr) return key != kStartOffsetsKey && key != kKafkaTopicKey;
  const Option* option = find_option(key);
  return option != nullptr ? option->alterable : is_index_key(key);
}

std::vector<std::string_view> known_table_options() {
  std::vector<std::string_view> keys;
  for (const Option& option : kOptions) keys.push_back(option.key);
  for (const TopicOption& option : topic_options()) keys.push_back(option.key);
  return keys;
}

}  // namespace strom::model
