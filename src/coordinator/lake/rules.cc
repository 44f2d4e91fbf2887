#include "coordinator/lake/rules.h"

#include "format/key/key_encoder.h"
#include "model/lake_lineage.h"
#include "model/lake_path.h"
#include "model/lake_vectors.h"
#include "model/names.h"
#include "model/store_settings.h"

namespace strom::coordinator {

using model::LakeFormat;
using model::Properties;
using model::TableDescriptor;
using model::TableOptions;

namespace {

// Nothing else maintains the lake table of a server without Flink.
void add_maintenance_defaults(const LakeConfig& config, LakeFormat format, Properties& properties) {
  if (!config.builtin() || format == LakeFormat::kLance) return;
  for (const std::string_view key : {model::kLakeAutoCompactionKey, model::kLakeAutoExpireSnapshotKey}) {
    if (!properties.contains(key)) properties.set(key, "true");
  }
}

Result<LakeFormat> stamp_lake_format(const LakeConfig& config, Properties& properties) {
  if (!properties.contains(model::kLakeFormatKey))
    properties.set(model::kLakeFormatKey, config.default_format());
  const LakeFormat format = *STROM_TRY(TableOptions::parse(properties)).lake_format;
  if (config.cluster_format().empty() || config.cluster_format() == to_string(format)) return format;
  return make_error(ErrorCode::kInvalidConfig, "'{}' is {}; expected the cluster's datalake.format, {}",
                    model::kLakeFormatKey, to_string(format), config.cluster_format());
}

// Stored rows must stay in their buckets, and stored keys must keep their bytes.
Status check_same_layout(const model::TableInfo& table, LakeFormat format) {
  std::string_view differs;
  if (table.has_bucket_key() && (table.bucket_count > 1 || table.is_rescaled()) &&
      format::bucket_key_encoding(format) != format::bucket_key_encoding(std::nullopt)) {
    differs = "assigns rows to buckets";
  } else if (table.has_primary_key()) {
    format::PrimaryKeyRule rule{
        .lake = std::nullopt,
        .kv_format_version = table.options.kv_format_version.value_or(1),
        .default_bucket_key = table.bucket_keys == physical_primary_key(table.schema, table.partition_keys)};
    const auto now = STROM_TRY(format::primary_key_encoding(rule));
    rule.lake = format;
    if (STROM_TRY(format::primary_key_encoding(rule)) != now) differs = "encodes primary keys";
  }
  if (differs.empty()) return {};
  return make_error(ErrorCode::kInvalidAlterTable,
                    "cannot enable the lake for table {}: it was created without a lake format, and {} {} "
                    "differently. Create a new table with {}=true and copy the rows into it",
                    table.path, to_string(format), differs, model::kLakeEnabledKey);
}

}  // namespace

Error iceberg_bucket_key_error(size_t columns) {
  return make_error(ErrorCode::kInvalidTable,
                    "Iceberg buckets by exactly one column, but the bucket key has {}; choose one with "
                    "--bucket-by or 'bucket.key'",
                    columns);
}

LakeConfig lake_config(const State& state, const Settings& settings) {
  const auto altered = settings.options.altered(state.config.entries);
  return {altered.ok() ? *altered : settings.options, settings.remote_data_dir, settings.standalone};
}

bool is_lake_enabled(const Properties& properties) {
  const std::string* value = properties.find(model::kLakeEnabledKey);
  return value != nullptr && model::equal_ignoring_case(*value, "true");
}

std::optional<LakeFormat> movable_format(const Properties& properties) {
  const auto options = TableOptions::parse(properties);
  const auto format = options.ok() ? options->lake_format : std::nullopt;
  return format == LakeFormat::kPaimon || format == LakeFormat::kIceberg ? format : std::nullopt;
}

bool owns_lake(const Properties& properties, const std::optional<model::LakeTableNode>& node) {
  if (node && (node->is_foreign || node->awaits_name)) return false;
  return is_lake_enabled(properties) || (node && node->latest() != nullptr);
}

bool has_deletion_vectors(const TableState& table) {
  return model::has_paimon_vectors(table.registration.custom_properties);
}

int64_t lake_losses(const TableState& table) { return table.lake ? table.lake->losses() : 0; }

bool awaits_salvage_check(const TableState& table) {
  if (!table.lake || !table.lake->may_lack_losses || table.schema.primary_key().empty()) return false;
  const auto was_restored = [](const Buckets& buckets) {
    return std::ranges::any_of(buckets,
                               [](const auto& one) { return one.second.leadership.loss_epoch.value >= 0; });
  };
  return was_restored(table.buckets) || std::ranges::any_of(table.partitions, [&](const auto& one) {
           return was_restored(one.second.buckets);
         });
}

model::LakeTableNode after_salvage_check(model::LakeTableNode node, bool is_salvaged) {
  node.may_lack_losses = false;
  if (!is_salvaged) return node;
  // A further loss would keep a round that is prepared from being registered.
  node.harmless_losses = -1;
  model::note_lake_only_rows(node);
  return node;
}

model::LakeTableNode lake_node_after_loss(const TableState& table) {
  model::LakeTableNode node = table.lake.value_or(model::LakeTableNode());
  // A KV store that cannot load a disabled lake goes on without its rows.
  const bool loses_lake_rows = !is_lake_table(table) && !table.schema.primary_key().empty();
  node.add_loss(!loses_lake_rows);
  if (loses_lake_rows) model::note_lake_only_rows(node);
  return node;
}

Status complete_new_lake_table(const LakeConfig& config, TableDescriptor& table) {
  if (const std::string reason = config.unavailable(); !reason.empty())
    return make_error(ErrorCode::kInvalidTable, "'{}' cannot be true: {}", model::kLakeEnabledKey, reason);
  const LakeFormat format = STROM_TRY(stamp_lake_format(config, table.properties));
  add_maintenance_defaults(config, format, table.properties);
  return {};
}

Status complete_lake_alteration(const LakeConfig& config, const TableState& table,
                                std::span<const std::string> keys, Properties& properties) {
  const bool had_format = table.registration.properties.contains(model::kLakeFormatKey);
  const bool enables = is_lake_enabled(properties) && !is_lake_table(table);
  const std::string reason = config.unavailable();
  for (const std::string& key : keys) {
    if (key.starts_with("table.datalake.") && !reason.empty() && (enables || !had_format))
      return make_error(ErrorCode::kInvalidAlterTable, "'{}' cannot be altered: {}", key, reason);
    if (key != model::kLakeFormatKey) continue;
    const std::string format = model::setting_or(table.registration.properties, key);
    const bool repeats = model::equal_ignoring_case(format, model::setting_or(properties, key));
    if (!enables || (had_format && !repeats)) {
      return make_error(ErrorCode::kInvalidAlterTable,
                        "'{}' can only be set once: at creation, or together with {}=true{}", key,
                        model::kLakeEnabledKey,
                        had_format ? fmt::format("; table {} has {}", table.path, format) : "");
    }
  }
  const TablePath lake_path = model::lake_path(table.path, table.registration.properties);
  const bool has_written = table.lake && *table.lake != model::LakeTableNode{.is_foreign = true};
  if ((is_lake_table(table) || has_written) && model::lake_path(table.path, properties) != lake_path) {
    return make_error(ErrorCode::kInvalidAlterTable,
                      "'{}' and '{}' cannot be altered: table {} already has the lake table {}",
                      model::kLakeDatabaseNameKey, model::kLakeTableNameKey, table.path, lake_path);
  }
  if (!enables) return {};
  const LakeFormat format = STROM_TRY(stamp_lake_format(config, properties));
  if (!had_format) STROM_TRY(check_same_layout(table_info(table), format));
  // A take-over registers a snapshot before the lake is first enabled.
  if (!table.lake || !table.registration.properties.contains(model::kLakeEnabledKey))
    add_maintenance_defaults(config, format, properties);
  return {};
}

Status check_lake_table(const TableOptions& options, const TableDescriptor& table) {
  for (const std::string_view key : {model::kLakeDatabaseNameKey, model::kLakeTableNameKey}) {
    if (!table.properties.contains(key) ||
        options.lake_format.value_or(LakeFormat::kPaimon) == LakeFormat::kPaimon)
      continue;
    return make_error(ErrorCode::kInvalidConfig, "'{}' needs the lake format paimon, found {}; remove it",
                      key, to_string(*options.lake_format));
  }
  if (!options.lake_enabled) return {};
  if (!options.lake_format || options.lake_format == LakeFormat::kHudi) {
    return make_error(ErrorCode::kInvalidTable, "'{}' is {}; a lake table needs paimon, iceberg or lance",
                      model::kLakeFormatKey, options.lake_format ? "hudi" : "not set");
  }
  if (options.lake_freshness <= Millis(0))
    return make_error(ErrorCode::kInvalidConfig, "'{}' must be at least 1 ms", model::kLakeFreshnessKey);
  if (options.lake_format == LakeFormat::kLance && table.has_primary_key()) {
    return make_error(ErrorCode::kInvalidTable,
                      "Lance supports only log tables; use paimon or iceberg for a primary-key table");
  }
  if (table.bucket_keys().empty()) return {};
  if (options.lake_format == LakeFormat::kIceberg && table.bucket_keys().size() > 1)
    return iceberg_bucket_key_error(table.bucket_keys().size());
  STROM_TRY(format::KeyEncoder::make(format::bucket_key_encoding(options.lake_format),
                                     table.schema.row_type(), table.bucket_keys()));
  return {};
}

Status check_lake_path_is_free(const State& state, const LakeDdl& ddl) {
  const TablePath wanted = model::lake_path(ddl.path, ddl.descriptor.properties);
  const auto format = STROM_TRY(TableOptions::parse(ddl.descriptor.properties)).lake_format;
  for (const auto& [path, table] : state.tables) {
    const Properties& properties = table.registration.properties;
    if (path == ddl.path || !(is_lake_table(table) || table.lake)) continue;
    if (model::lake_path(path, properties) != wanted ||
        TableOptions::parse(properties)->lake_format != format)
      continue;
    return make_error(ErrorCode::kLakeTableAlreadyExist,
                      "the lake table {} belongs to table {}; choose another name with '{}'", wanted, path,
                      model::kLakeTableNameKey);
  }
  return {};
}

// Disabling needs no catalog, so that it works while the catalog is down.
Result<std::optional<LakeDdl>> required_lake_ddl(const TablePath& path, const TableDescriptor* previous,
                                                 const TableDescriptor& next) {
  if (!is_lake_enabled(next.properties)) return std::optional<LakeDdl>();
  if (previous == nullptr || !is_lake_enabled(previous->properties))
    return std::optional(LakeDdl{path, next, std::nullopt, previous != nullptr});
  if (STROM_TRY(TableOptions::parse(next.properties)).lake_format != LakeFormat::kLance)
    return std::optional(LakeDdl{path, next, *previous, false});
  if (next.schema == previous->schema) return std::optional<LakeDdl>();
  return make_error(ErrorCode::kInvalidAlterTable,
                    "cannot alter the columns of table {}: the schema of a Lance table is fixed", path);
}

}  // namespace strom::coordinator
