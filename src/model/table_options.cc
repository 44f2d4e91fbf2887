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
#include "model/option_traits.h"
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
    return make_error(ErrorCode::kInvalidConfig, "Invalid value for config '{}': {}{}", key,
                      parsed.error().message, key == kLogTtlKey ? "; 0ms keeps all rows" : "");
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

// A known key: how its value is read into the options, whether ALTER TABLE may change it, and where it
// travels.
struct Option {
  std::string_view key;
  bool alterable;
  Status (*read)(std::string_view key, const std::string& value, TableOptions& to);
  OptionTraits traits = {};
};

constexpr OptionTraits kFlussOption{.in_fluss = InFluss::kKnown};
constexpr OptionTraits kHarmlessOption{.in_fluss = InFluss::kHarmless};
constexpr OptionTraits kLakeNameOption{.copied = Copied::kNever,
                                       .why_not_copied = "the target gets a lake table of its own",
                                       .restored = Restored::kUnderSameName};
// Servers report their own catalogs, but a table that a client or Fluss has described may store these.
constexpr OptionTraits kCatalogOption{
    .internal = true, .copied = Copied::kNever, .restored = Restored::kNever, .in_fluss = InFluss::kKnown};
constexpr std::string_view kDependsOnCluster = "it depends on the cluster, so only --set gives it";
constexpr OptionTraits kReplicationFactorTraits{
    .copied = Copied::kWithinCluster,
    .why_not_copied = "this cluster's default.replication.factor applies",
    .off_value = "1",
    .in_fluss = InFluss::kKnown};
constexpr OptionTraits kStorageTraits{.copied = Copied::kWithinCluster,
                                      .why_not_copied = kDependsOnCluster,
                                      .feature = feature::kDisklessTables,
                                      .off_value = "replicated"};
constexpr OptionTraits kLeaderRackTraits{
    .copied = Copied::kWithinCluster, .why_not_copied = kDependsOnCluster, .in_fluss = InFluss::kHarmless};
constexpr OptionTraits kKvFormatVersionTraits{.copied = Copied::kNever, .in_fluss = InFluss::kKnown};
constexpr OptionTraits kKvValueLayoutTraits{.copied = Copied::kNever, .off_value = "1"};
constexpr OptionTraits kHideExpiredTraits{.feature = feature::kHideExpired, .off_value = "false"};
constexpr OptionTraits kLogicalTypesTraits{.feature = feature::kLogicalTypes, .off_value = "false"};
constexpr OptionTraits kIngestReadOnlyTraits{.copied = Copied::kNever,
                                             .restored = Restored::kWithCluster,
                                             .feature = feature::kLogicalTypes,
                                             .off_value = "false"};
constexpr OptionTraits kSequenceGroupsTraits{
    .internal = true, .copied = Copied::kNever, .feature = feature::kSequenceGroups};
constexpr OptionTraits kLakeHistoricalPartitionTraits{
    .copied = Copied::kNever, .why_not_copied = "set it after the promotion", .off_value = "false"};
constexpr OptionTraits kLakeSortByTraits{.feature = feature::kLakeLayout, .in_fluss = InFluss::kHarmless};
constexpr OptionTraits kMirrorTraits{.internal = true,
                                     .copied = Copied::kNever,
                                     .restored = Restored::kWithCluster,
                                     .feature = feature::kMirrors};

#define STROM_READ(call) \
  [](std::string_view key, const std::string& value, TableOptions& to) -> Status { return call; }
constexpr auto kOptions = std::to_array<Option>({
    {kReplicationFactorKey, true, STROM_READ(read_number(key, value, to.replication_factor)),
     kReplicationFactorTraits},
    {kLogFormatKey, false, STROM_READ(read_enum(key, value, kLogFormats, to.log_format)), kFlussOption},
    {"table.log.arrow.compression.type", false,
     STROM_READ(read_enum(key, value, kCompressions, to.arrow_compression)), kFlussOption},
    {kZstdLevelKey, false, STROM_READ(read_number(key, value, to.zstd_level)), kFlussOption},
    {kStorageKey, false, STROM_READ(read_enum(key, value, kStorages, to.storage)), kStorageTraits},
    {kLeaderRackKey, true, STROM_READ(read_rack(key, value, to.leader_rack)), kLeaderRackTraits},
    {kLogTtlKey, true, STROM_READ(read_duration(key, value, to.log_ttl)), kFlussOption},
    {kLogLocalTtlKey, true, STROM_READ(read_duration(key, value, to.log_local_ttl))},
    {kTieredLocalSegmentsKey, true, STROM_READ(read_number(key, value, to.tiered_local_segments)),
     kFlussOption},
    {kAutoPartitionEnabledKey, true, STROM_READ(read_enum(key, value, kBooleans, to.auto_partition.enabled)),
     kFlussOption},
    {kAutoPartitionKeyKey, false, STROM_READ(read_text(key, value, to.auto_partition.key)), kFlussOption},
    {kAutoPartitionTimeUnitKey, false, STROM_READ(read_enum(key, value, kTimeUnits, to.auto_partition.unit)),
     kFlussOption},
    {kAutoPartitionTimeFormatKey, false, STROM_READ(read_text(key, value, to.auto_partition.time_format))},
    {kAutoPartitionTimeZoneKey, false, STROM_READ(read_text(key, value, to.auto_partition.time_zone)),
     kFlussOption},
    {kAutoPartitionNumPrecreateKey, true,
     STROM_READ(read_number(key, value, to.auto_partition.num_precreate)), kFlussOption},
    {kAutoPartitionNumRetentionKey, true,
     STROM_READ(read_number(key, value, to.auto_partition.num_retention)), kFlussOption},
    {kStatisticsColumnsKey, true, STROM_READ(read_statistics(key, value, to.statistics))},
    {"table.kv.format", false, STROM_READ(read_enum(key, value, kKvFormats, to.kv_format)), kFlussOption},
    {kKvFormatVersionKey, false, STROM_READ(read_number(key, value, to.kv_format_version)),
     kKvFormatVersionTraits},
    {kKvValueLayoutKey, false, STROM_READ(read_number(key, value, to.kv_value_layout)), kKvValueLayoutTraits},
    {kKvTtlKey, false, STROM_READ(read_duration(key, value, to.kv_ttl))},
    {kKvTtlTimeColumnKey, false, STROM_READ(read_text(key, value, to.kv_ttl_time_column))},
    {kKvTtlHideExpiredKey, true, STROM_READ(read_enum(key, value, kBooleans, to.kv_ttl_hide_expired)),
     kHideExpiredTraits},
    {kKvRejectMisroutedKeysKey, true,
     STROM_READ(read_enum(key, value, kBooleans, to.kv_reject_misrouted_keys)), kHarmlessOption},
    {kKvStandbyReplicaKey, true, STROM_READ(read_enum(key, value, kBooleans, to.kv_standby_replica)),
     kHarmlessOption},
    {kMergeEngineKey, false, STROM_READ(read_enum(key, value, kMergeEngines, to.merge_engine)), kFlussOption},
    {kMergeVersionColumnKey, false, STROM_READ(read_text(key, value, to.merge_version_column)), kFlussOption},
    {kSequenceGroupsKey, false, STROM_READ(((void)to, check_sequence_groups(key, value))),
     kSequenceGroupsTraits},
    {kDeleteBehaviorKey, false, STROM_READ(read_enum(key, value, kDeleteBehaviors, to.delete_behavior)),
     kFlussOption},
    {kAutoIncrementCacheSizeKey, false, STROM_READ(read_number(key, value, to.auto_increment_cache_size)),
     kFlussOption},
    {kChangelogImageKey, false, STROM_READ(read_enum(key, value, kChangelogImages, to.changelog_image)),
     kFlussOption},
    {kLakeEnabledKey, true, STROM_READ(read_enum(key, value, kBooleans, to.lake_enabled)), kFlussOption},
    {kLakeHistoricalPartitionKey, true,
     STROM_READ(read_enum(key, value, kBooleans, to.lake_historical_partition)),
     kLakeHistoricalPartitionTraits},
    {kLakeFormatKey, false, STROM_READ(read_enum(key, value, kLakeFormats, to.lake_format)), kFlussOption},
    {kLakeDatabaseNameKey, true, STROM_READ(((void)to, check_lake_name(key, value))), kLakeNameOption},
    {kLakeTableNameKey, true, STROM_READ(((void)to, check_lake_name(key, value))), kLakeNameOption},
    {kLakeFreshnessKey, true, STROM_READ(read_duration(key, value, to.lake_freshness)), kFlussOption},
    {kLakeAutoCompactionKey, true, STROM_READ(read_enum(key, value, kBooleans, to.lake_auto_compaction)),
     kFlussOption},
    {kLakeAutoExpireSnapshotKey, true,
     STROM_READ(read_enum(key, value, kBooleans, to.lake_auto_expire_snapshot)), kFlussOption},
    {kLakeReleaseLogAfterKey, true, STROM_READ(read_duration(key, value, to.lake_release_log_after)),
     kHarmlessOption},
    {kLakePartitionByKey, true, check_layout_option, {.feature = feature::kLakeLayout}},
    {kLakePartitionRetentionKey, true, check_layout_option},
    {kLakeSortByKey, true, check_layout_option, kLakeSortByTraits},
    {kLogicalTypesKey, true, STROM_READ(read_enum(key, value, kBooleans, to.logical_types)),
     kLogicalTypesTraits},
    {kIngestReadOnlyKey, true, STROM_READ(read_enum(key, value, kBooleans, to.ingest_read_only)),
     kIngestReadOnlyTraits},
    {kMirrorKey, false, check_mirror_mark, kMirrorTraits},
});
#undef STROM_READ

// Other files read these options. A key that ends with a dot is a prefix.
constexpr auto kOptionFamilies = std::to_array<std::pair<std::string_view, OptionTraits>>({
    {kKafkaTopicKey, {.feature = feature::kKafkaTopics}},
    {kStartOffsetsKey, {.internal = true, .copied = Copied::kNever}},
    {"table.kafka.message.timestamp.", {.feature = feature::kKafkaTimestamps}},
    {kIndexKeyPrefix, {.feature = feature::kSecondaryIndexes}},
    {kOrderedIndexKeyPrefix, {.feature = feature::kOrderedIndexes}},
    {"table.datalake.paimon.", kCatalogOption},
    {"table.datalake.iceberg.", kCatalogOption},
    {"table.datalake.lance.", kCatalogOption},
    {"table.datalake.hudi.", kCatalogOption},
});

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

bool OptionTraits::is_off(std::string_view value) const {
  return !off_value.empty() && equal_ignoring_case(value, off_value);
}

OptionTraits option_traits(std::string_view key) {
  if (const Option* option = find_option(key)) return option->traits;
  for (const auto& [family, traits] : kOptionFamilies) {
    if (family.ends_with('.') ? key.starts_with(family) : key == family) return traits;
  }
  return {};
}

void erase_options(Properties& properties, Restored restored) {
  for (const auto& [key, value] : Properties(properties)) {
    if (option_traits(key).restored == restored) properties.erase(key);
  }
}

Features features_of_options(const Properties& properties, const Properties& custom) {
  const std::string* enabled = properties.find(kLakeEnabledKey);
  const bool has_lake = enabled != nullptr && equal_ignoring_case(*enabled, "true");
  Features features;
  for (const auto& [key, value] : properties) {
    const OptionTraits traits = option_traits(key);
    if (!traits.feature.empty() && !traits.is_off(value) && (has_lake || !key.starts_with("table.datalake.")))
      features.emplace(traits.feature);
  }
  if (has_lake && wants_iceberg_version_3(custom)) features.emplace(feature::kLakeLayout);
  return features;
}

}  // namespace strom::model
