#include "ingest/table_mirror/target_options.h"

#include "base/contains.h"
#include "base/crc32c.h"
#include "ingest/table_mirror/column_steps.h"
#include "ingest/target_indexes.h"
#include "model/lake_path.h"
#include "model/logical_type.h"
#include "model/mirror.h"
#include "model/mirror_guard.h"
#include "model/option_traits.h"
#include "model/overdue_rows.h"
#include "model/rebuild.h"
#include "model/sequence_groups.h"
#include "model/store_settings.h"

namespace strom::ingest::table_mirror {

namespace {

constexpr std::string_view kLakeOptionPrefix = "table.datalake.";
constexpr auto kIcebergOnlyOptions = std::to_array<std::string_view>(
    {"table.datalake.partition-by", "table.datalake.partition-retention", "table.datalake.sort-by"});

// A value below `shortest` keeps everything.
bool keeps_less(int64_t target, int64_t source, int64_t shortest) {
  return target >= shortest && (source < shortest || target < source);
}

class OptionPlanner {
 public:
  OptionPlanner(const model::TableInfo& source, const model::Pipeline& pipeline, const TargetSite& site)
      : source_(source), pipeline_(pipeline), site_(site) {}

  Result<TargetOptions> plan() {
    given_ = STROM_TRY(model::TableOptions::parse(pipeline_.table_properties));
    has_lake_ = is_set(model::kLakeEnabledKey) ? given_.lake_enabled
                                               : source_.options.lake_enabled && site_.may_enable_lake;
    table_ = {.schema = STROM_TRY(renumbered(source_.schema)),
              .comment = source_.comment,
              .partition_keys = source_.partition_keys,
              .distribution =
                  model::Distribution{pipeline_.buckets.value_or(source_.bucket_count), source_.bucket_keys}};
    for (const auto& [key, value] : source_.properties) {
      if (!is_set(key) && carries(key, value)) table_.properties.set(key, value);
    }
    add_custom_properties();
    model::renumber_logical_types(table_.custom_properties, source_.schema, table_.schema);
    if (!source_.has_primary_key()) keep_log();
    keep_partitions();
    for (const auto& [key, value] : pipeline_.table_properties) {
      if (fits(key))
        (model::is_table_property(key) ? table_.properties : table_.custom_properties).set(key, value);
    }
    keep_fitting_indexes(table_);
    STROM_TRY(compare_retention());
    return TargetOptions{std::move(table_), std::move(findings_)};
  }

 private:
  bool is_set(std::string_view key) const { return pipeline_.table_properties.contains(key); }
  // One --set serves tables of all kinds.
  bool fits(std::string_view key) const {
    if (!model::is_known_table_option(key) || is_rebuild_) return true;
    if (key.starts_with("table.auto-partition.")) return source_.is_partitioned();
    const bool needs_key = key.starts_with("table.kv.") || key.starts_with(model::kMergeEngineKey) ||
                           key == model::kDeleteBehaviorKey || key == model::kChangelogImageKey;
    return !needs_key || source_.has_primary_key();
  }
  bool loses_lake() const { return source_.options.lake_enabled && !has_lake_; }
  void note(std::string code, std::string message, std::string remedy = {}) {
    findings_.push_back(
        {.code = std::move(code), .message = std::move(message), .remedy = std::move(remedy)});
  }
  bool leave_out(const std::string& key, const std::string& value, std::string_view reason) {
    note("option", fmt::format("{}={:.100} is not copied: {}", key, value, reason));
    return false;
  }

  bool carries(const std::string& key, const std::string& value) {
    if (is_rebuild_ && (key == model::kLakeFormatKey || key == model::kLakeDatabaseNameKey ||
                        key == model::kLakeTableNameKey))
      return true;
    if (key.starts_with(kLakeOptionPrefix) && !carries_lake_option(key, value)) return false;
    if (!model::is_known_table_option(key)) return leave_out(key, value, "this release has no such option");
    const model::OptionTraits traits = model::option_traits(key);
    if (traits.copied == model::Copied::kNever ||
        (traits.copied == model::Copied::kWithinCluster && !site_.same_cluster))
      return !traits.why_not_copied.empty() && !traits.is_off(value) &&
             leave_out(key, value, traits.why_not_copied);
    const bool diskless = given_.storage == model::TableStorage::kObject || source_.is_diskless();
    return key != model::kReplicationFactorKey || !diskless;
  }

  bool carries_lake_option(const std::string& key, const std::string& value) {
    // A server reports its catalog, which may include secrets, among the options.
    if (!model::is_known_table_option(key)) return false;
    const auto format = given_.lake_format ? given_.lake_format : source_.options.lake_format;
    // With a format, the lake can be enabled later. A source without a lake may have Paimon only by default.
    const bool is_chosen = source_.options.lake_enabled || format != model::LakeFormat::kPaimon;
    if (key == model::kLakeFormatKey) return (has_lake_ && is_chosen) || format == site_.default_lake_format;
    if (!has_lake_) return false;
    if (strom::contains(kIcebergOnlyOptions, key) && format != model::LakeFormat::kIceberg)
      return leave_out(key, value, "it needs the lake format iceberg");
    return true;
  }

  void add_custom_properties() {
    const model::TableDescriptor source = source_.descriptor();
    for (const auto& [key, value] : source_.custom_properties) {
      if (model::is_sequence_group_property(key) && !model::is_recorded_sequence_group(source, key)) {
        leave_out(key, value, "it has no effect in the source, but would have one here");
      } else if (!model::is_purge_mark_key(key) && key != model::kRebuiltFromKey) {
        table_.custom_properties.set(key, value);
      }
    }
  }

  void keep_log() {
    if (is_set(model::kLogTtlKey) || source_.options.log_ttl == Millis(0)) return;
    if (source_.keeps_overdue_records()) table_.custom_properties.set(model::kKeepsOverdueRowsKey, "true");
    // Fluss deletes by age only what it has moved to remote storage, so its default says little.
    const bool unstated = !site_.from_strom && !source_.properties.contains(model::kLogTtlKey);
    if (!unstated && !loses_lake()) return;
    table_.properties.set(model::kLogTtlKey, "0ms");
    table_.properties.erase(model::kLogLocalTtlKey);
    note("keeps_rows",
         fmt::format("its rows never expire here, because {}",
                     loses_lake() ? "the source keeps them in a lake" : "the source sets no table.log.ttl"),
         "To delete old rows, give --set table.log.ttl=DURATION.");
  }

  void keep_partitions() {
    if (!source_.is_auto_partitioned() || !loses_lake() || is_set(model::kAutoPartitionNumRetentionKey))
      return;
    table_.properties.set(model::kAutoPartitionNumRetentionKey, "-1");
    note("keeps_rows", "its partitions never expire here, because the source keeps them in a lake",
         "To drop old ones after the promotion, give --set table.auto-partition.num-retention=N.");
  }

  Status compare_retention() {
    const model::TableOptions target = STROM_TRY(model::TableOptions::parse(table_.properties));
    const model::TableOptions& source = source_.options;
    if (target.log_ttl > Millis(0) && target.log_local_ttl > target.log_ttl &&
        !is_set(model::kLogLocalTtlKey))
      table_.properties.erase(model::kLogLocalTtlKey);
    const auto warn = [&](std::string_view key, bool less) {
      if (!less || !is_set(key)) return;
      note("keeps_less",
           fmt::format("it keeps less than its source, because of --set {}={}", key,
                       model::setting_or(table_.properties, key)),
           "Omit that setting to keep as much.");
    };
    const Millis never(0);
    const int64_t log_ttl = loses_lake() ? 0 : source.log_ttl.count();
    warn(model::kLogTtlKey, !source_.has_primary_key() && keeps_less(target.log_ttl.count(), log_ttl, 1));
    warn(model::kKvTtlKey,
         keeps_less(target.kv_ttl.value_or(never).count(), source.kv_ttl.value_or(never).count(), 1));
    const int32_t partitions = source.auto_partition.enabled ? source.auto_partition.num_retention : -1;
    const bool drops = target.auto_partition.enabled && source_.is_partitioned() &&
                       keeps_less(target.auto_partition.num_retention, partitions, 0);
    warn(is_set(model::kAutoPartitionNumRetentionKey) ? model::kAutoPartitionNumRetentionKey
                                                      : model::kAutoPartitionEnabledKey,
         drops);
    if (is_rebuild_ && !source_.has_primary_key() && !has_lake_ && target.log_ttl > never)
      note("ttl_restarts",
           "its table.log.ttl counts from the copy, so the present rows expire later than they would have");
    if (target.kv_ttl && !target.kv_ttl_time_column)
      note("ttl_restarts",
           "its row TTL counts from the copy, so a copied row expires later than in the source");
    return {};
  }

  const model::TableInfo& source_;
  const model::Pipeline& pipeline_;
  const TargetSite& site_;
  const bool is_rebuild_ = model::rebuild_of(pipeline_).has_value();
  model::TableOptions given_;  // by --set
  bool has_lake_ = false;
  model::TableDescriptor table_;
  std::vector<model::MirrorFinding> findings_;
};

const std::string* find_any_property(const model::Properties& options, const model::Properties& custom,
                                     const std::string& key) {
  return (model::is_table_property(key) ? options : custom).find(key);
}

}  // namespace

Result<TargetOptions> target_options(const model::TableInfo& source, const model::Pipeline& pipeline,
                                     const TargetSite& site) {
  return OptionPlanner(source, pipeline, site).plan();
}

PropertyChecksums property_checksums(const model::TableDescriptor& wanted) {
  PropertyChecksums checksums;
  for (const auto& [key, value] : wanted.properties) {
    if (model::is_alterable_table_option(key)) checksums[key] = crc32c(as_bytes(value));
  }
  for (const auto& [key, value] : wanted.custom_properties) {
    if (!key.starts_with(model::kLogicalTypePrefix)) checksums[key] = crc32c(as_bytes(value));
  }
  if (const uint32_t types = model::logical_types_checksum(wanted.custom_properties); types != 0)
    checksums[std::string(model::kLogicalTypePrefix)] = types;
  checksums.erase(std::string(model::kKeepsOverdueRowsKey));  // Only CREATE_TABLE takes it.
  return checksums;
}

std::vector<client::PropertyChange> property_changes(const PropertyChecksums& applied,
                                                     const model::TableDescriptor& wanted,
                                                     const model::TableInfo& target) {
  const PropertyChecksums now = property_checksums(wanted);
  std::vector<client::PropertyChange> changes;
  for (const auto& [key, checksum] : applied) {
    // A table always has a replication factor.
    if (!now.contains(key) && key != model::kReplicationFactorKey &&
        !key.starts_with(model::kLogicalTypePrefix) &&
        find_any_property(target.properties, target.custom_properties, key) != nullptr)
      changes.push_back({key, std::nullopt});
  }
  for (const auto& [key, checksum] : now) {
    if (key == model::kLogicalTypePrefix) continue;
    if (const auto known = applied.find(key); known != applied.end() && known->second == checksum) continue;
    const std::string& value = *find_any_property(wanted.properties, wanted.custom_properties, key);
    const std::string* present = find_any_property(target.properties, target.custom_properties, key);
    if (present == nullptr || *present != value) changes.push_back({key, value});
  }
  // The target has column IDs of its own.
  model::Properties types = wanted.custom_properties;
  model::renumber_logical_types(types, wanted.schema, target.schema);
  for (const model::Column& column : target.schema.columns()) {
    std::string key = model::logical_type_key(column.id);
    const std::string* type = types.find(key);
    const std::string* present = target.custom_properties.find(key);
    if (type == nullptr && present != nullptr) changes.push_back({key, std::nullopt});
    if (type != nullptr && (present == nullptr || *present != *type)) changes.push_back({key, *type});
  }
  return changes;
}

}  // namespace strom::ingest::table_mirror
