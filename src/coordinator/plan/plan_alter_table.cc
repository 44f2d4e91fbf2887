// Altering a table: its properties or its columns.
#include <algorithm>

#include "coordinator/admission.h"
#include "coordinator/lake/historical.h"
#include "coordinator/lake/locations.h"
#include "coordinator/lake/rules.h"
#include "coordinator/leader_rack.h"
#include "coordinator/plan.h"
#include "coordinator/rebalance/resize.h"
#include "coordinator/replace/plan.h"
#include "coordinator/rescale.h"
#include "coordinator/schema_change.h"
#include "coordinator/validation.h"
#include "model/lake_layout.h"
#include "model/mirror_guard.h"
#include "model/node_paths.h"
#include "model/sequence_groups.h"
#include "model/table_index.h"

namespace strom::coordinator {

using metastore::Operation;

namespace {

// Before the first snapshot, only the maintenance defaults show that the lake was once enabled.
bool may_have_lake_table(const TableState& table) {
  return is_lake_table(table) || table.lake ||
         table.registration.properties.contains(model::kLakeAutoCompactionKey);
}

Error needs_enabled_lake(const TableState& table, std::string_view change) {
  return make_error(ErrorCode::kInvalidAlterTable,
                    "cannot {} while the lake of table {} is disabled, since the lake table may not allow "
                    "it; set {}=true first",
                    change, table.path, model::kLakeEnabledKey);
}

// The catalog compares old and new options only if the lake is enabled before and after the change.
Status check_options_without_catalog(const TableState& table, const model::TableDescriptor& next) {
  const bool enabled = is_lake_enabled(next.properties);
  if (!may_have_lake_table(table) || (enabled && is_lake_table(table))) return {};
  const auto has_value = [](const model::Properties& properties, std::string_view key,
                            const std::string& value) {
    const std::string* found = properties.find(key);
    return found != nullptr && *found == value;
  };
  // A raise that waited for the lake to be enabled could not be withdrawn.
  const bool had_version_3 = model::wants_iceberg_version_3(table.registration.custom_properties);
  if (table.lake && had_version_3 != model::wants_iceberg_version_3(next.custom_properties) &&
      (had_version_3 || !enabled))
    return needs_enabled_lake(table, fmt::format("change '{}'", model::kIcebergVersionKey));
  if (enabled) return {};
  // These options keep the columns of the lake table's partition spec and sort order from being dropped.
  for (const std::string_view key : {model::kLakePartitionByKey, model::kLakeSortByKey}) {
    const std::string* value = table.registration.properties.find(key);
    if (value != nullptr && !has_value(next.properties, key, *value))
      return needs_enabled_lake(table, fmt::format("change '{}'", key));
  }
  return {};
}

Status check_retention_column(const model::Properties& previous, const model::Properties& next) {
  const auto before = model::LakeLayout::parse(previous);
  const model::LakeLayout after = STROM_TRY(model::LakeLayout::parse(next));
  if (!before.ok() || !before->retention || !after.retention || !before->partition_by ||
      !after.partition_by || before->partition_by->column == after.partition_by->column)
    return {};
  return make_error(ErrorCode::kInvalidAlterTable,
                    "cannot change the column of '{}' while '{}' is set, since rows would be deleted by "
                    "their time in '{}'; reset the retention first",
                    model::kLakePartitionByKey, model::kLakePartitionRetentionKey,
                    after.partition_by->column);
}

Result<Plan> alter_columns(const State& state, const Settings& settings, const TableState& table,
                           const AlterTable& event) {
  if (table.registration.properties.contains(model::kKafkaTopicKey)) {
    return make_error(ErrorCode::kInvalidAlterTable,
                      "table {} is a Kafka topic, whose columns cannot be changed", table.path);
  }
  STROM_TRY(check_field_ids(table.schema));
  TableState altered = table;
  altered.schema = STROM_TRY(change_columns(table_info(table), event.columns));
  Plan plan;
  if (altered.schema == table.schema) return plan;
  STROM_TRY(admit_schema(state, settings, table, altered.schema));
  model::Properties& custom = altered.registration.custom_properties;
  if (!event.columns.drop.empty()) custom = fit_computed_columns(custom, altered.schema.columns().size());
  const model::TableDescriptor previous = table_info(table).descriptor();
  model::TableDescriptor descriptor = previous;
  descriptor.schema = altered.schema;
  descriptor.custom_properties = custom;
  STROM_TRY(model::adapt_sequence_groups(descriptor, table.schema));
  STROM_TRY(model::adapt_indexes(descriptor.properties, table.schema, descriptor.schema));
  custom = descriptor.custom_properties;
  altered.registration.properties = descriptor.properties;
  STROM_TRY(check_table_limits(table.path, descriptor, &previous, settings.max_partition_num));
  auto ddl = STROM_TRY(required_lake_ddl(table.path, &previous, descriptor));
  if (ddl && ddl != event.applied) return Plan{.answer = *std::move(ddl)};
  altered.schema_id = table.schema_id.next();
  plan.writes.push_back(Operation::create(model::node_paths::schema(table.path, altered.schema_id),
                                          to_buffer(altered.schema.to_json())));
  if (custom != table.registration.custom_properties || descriptor.properties != previous.properties) {
    plan.writes.push_back(
        Operation::set(model::node_paths::table(table.path), to_buffer(altered.registration.to_json())));
  }
  tell_table(state, altered, plan);
  plan.changes.push_back(PutTable{std::move(altered)});
  return plan;
}

// Only the properties that the event names take effect, so those that an older release has ignored stay so.
Status alter_sequence_groups(TableState& table, const AlterTable& event) {
  std::vector<std::string> keys = event.reset;
  for (const auto& [key, value] : event.set) keys.push_back(key);
  model::TableDescriptor descriptor{.schema = table.schema};
  descriptor.properties = table.registration.properties;
  descriptor.custom_properties = table.registration.custom_properties;
  STROM_TRY(model::record_sequence_groups(descriptor, keys));
  table.registration.properties = std::move(descriptor.properties);
  return {};
}

// A pipeline's stream waits for such a change, which must therefore not wait for the lake.
bool only_serves_pipeline(const AlterTable& event) {
  return std::ranges::all_of(event.set, model::is_pipeline_property, &model::Properties::Entry::first) &&
         std::ranges::all_of(event.reset, [](const std::string& key) {
           return model::is_pipeline_property(key) || key == model::kIngestReadOnlyKey;
         });
}

Result<Plan> alter_properties(const State& state, const Settings& settings, const TableState& table,
                              const AlterTable& event, Timestamp now) {
  const model::TableInfo current = table_info(table);
  TableState altered = table;
  std::vector<std::string> table_keys;
  auto target = [&](const std::string& key) -> model::Properties& {
    if (!model::is_table_property(key)) return altered.registration.custom_properties;
    table_keys.push_back(key);
    return altered.registration.properties;
  };
  for (const auto& [key, value] : event.set) target(key).set(key, value);
  for (const std::string& key : event.reset) target(key).erase(key);
  if (std::ranges::find(event.reset, model::kReplicationFactorKey) != event.reset.end()) {
    return make_error(ErrorCode::kInvalidAlterTable, "'{}' cannot be reset; set it to the number of replicas",
                      model::kReplicationFactorKey);
  }
  STROM_TRY(complete_lake_alteration(lake_config(state, settings), table, table_keys,
                                     altered.registration.properties));
  std::erase(table_keys, model::kLakeFormatKey);  // may be set when the lake is first enabled
  STROM_TRY(validate_alter_properties(current, table_keys));
  STROM_TRY(check_bucket_count_property(table, event.set));
  STROM_TRY(alter_sequence_groups(altered, event));
  if (event.enforces_ttl) altered.registration.enforces_ttl = true;
  Plan plan;
  if (altered.registration == table.registration) return plan;
  // Descriptors are ordered by this time, so it must not follow a clock that goes back.
  altered.registration.modified = std::max(now, table.registration.modified);
  // Checked before table_info(), which expects properties that can be read.
  const model::TableDescriptor previous = current.descriptor();
  model::TableDescriptor descriptor = previous;
  descriptor.properties = altered.registration.properties;
  descriptor.custom_properties = altered.registration.custom_properties;
  STROM_TRY(check_lake_locations(settings.options, previous, descriptor));
  // A limit that was lowered since must not stop a pipeline.
  STROM_TRY(validate_table(
      descriptor, {.max_buckets = only_serves_pipeline(event) ? INT32_MAX : settings.max_bucket_num}));
  const model::TableOptions options = STROM_TRY(model::TableOptions::parse(descriptor.properties));
  STROM_TRY(check_retention_column(previous.properties, descriptor.properties));
  STROM_TRY(check_options_without_catalog(table, descriptor));
  STROM_TRY(check_options_after_rescale(table, options));
  STROM_TRY(check_historical_alteration(table, options));
  STROM_TRY(check_table_limits(table.path, descriptor, &previous, settings.max_partition_num));
  STROM_TRY(check_leader_rack(state, descriptor.properties));
  const bool new_rack = !options.leader_rack.empty() && options.leader_rack != current.options.leader_rack;
  if (new_rack || options.replication_factor != current.options.replication_factor)
    STROM_TRY(plan_resize(state, settings, altered, now, plan));
  auto ddl = STROM_TRY(required_lake_ddl(table.path, &previous, descriptor));
  if (ddl && ddl != event.applied && !only_serves_pipeline(event)) return Plan{.answer = *std::move(ddl)};
  if (event.keep) keep_old_retention(state, table, altered, *event.keep, now, plan);
  plan.writes.push_back(
      Operation::set(model::node_paths::table(table.path), to_buffer(altered.registration.to_json())));
  tell_table(state, altered, plan);
  plan.changes.push_back(PutTable{altered});
  reassign_standbys(state, altered, plan);
  return plan;
}

Result<Plan> raise_purge_time(const State& state, TableState table, Timestamp now) {
  if (!table.schema.has_primary_key())
    return make_error(ErrorCode::kNonPrimaryKeyTable,
                      "table {} has no primary key, so it has no KV stores to purge", table.path);
  table.registration.purged = std::max(now, table.registration.purged + 1);
  Plan plan;
  plan.writes.push_back(
      Operation::set(model::node_paths::table(table.path), to_buffer(table.registration.to_json())));
  tell_table(state, table, plan);
  plan.changes.push_back(PutTable{std::move(table)});
  return plan;
}

}  // namespace

void tell_table(const State& state, const TableState& table, Plan& plan) {
  UpdateMetadata news;
  for (const auto& [server, registration] : state.servers) news.servers.push_back(server);
  news.update.tables.push_back(table_info(table));
  if (!news.servers.empty()) plan.sends.push_back(std::move(news));
}

Plan plan_alter_table(const State& state, const Settings& settings, const AlterTable& event, Timestamp now) {
  Plan refused;
  const TableState* table = state.find_table(event.path);
  if (table == nullptr) {
    if (!event.ignore_if_missing) {
      refused.reply = make_error(ErrorCode::kTableNotExist, "table {} does not exist", event.path);
    }
    return refused;
  }
  const bool sets_starts = event.mirror != 0 && event.set.contains(model::kStartOffsetsKey);
  auto made = event.mark              ? plan_mark_change(state, *table, *event.mark, now)
              : event.rescale         ? plan_rescale(state, settings, *table, event, now)
              : event.purges          ? raise_purge_time(state, *table, now)
              : sets_starts           ? plan_start_offsets(state, *table, event)
              : event.columns.empty() ? alter_properties(state, settings, *table, event, now)
                                      : alter_columns(state, settings, *table, event);
  if (made.ok() && event.undo) made = plan_undo(state, settings, *table, event, *std::move(made), now);
  if (made.ok()) return std::move(*made);
  refused.reply = std::move(made).error();
  return refused;
}

}  // namespace strom::coordinator
