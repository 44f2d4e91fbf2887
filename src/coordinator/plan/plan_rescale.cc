// Which tables can be rescaled, and what each step writes.
#include <algorithm>

#include "coordinator/admission.h"
#include "coordinator/lake/historical.h"
#include "coordinator/lake/rules.h"
#include "coordinator/rescale.h"
#include "coordinator/validation.h"
#include "model/node_paths.h"

namespace strom::coordinator {

namespace {

constexpr std::string_view kBucketNumProperty = "bucket.num";
constexpr std::string_view kIcebergBucketCount =
    "the partition spec of an Iceberg table hashes the bucket key with one bucket count for all partitions";

std::string mirror_advice(const model::TableInfo& table, int32_t count) {
  if (!table.schema.auto_increment_columns().empty()) return "Copy the rows into a new table";
  return fmt::format(
      "`strom table rebuild {} --buckets {}` copies it while it is written; see docs/guides/add-buckets.md",
      table.path, count);
}

// Empty if the table can be rescaled.
std::string rescale_obstacle(const TableState& table, const model::TableInfo& info, int32_t count) {
  if (!info.is_partitioned()) {
    return fmt::format("it is not partitioned, so its rows would have to move. {}",
                       mirror_advice(info, count));
  }
  if (info.options.merge_engine == model::MergeEngine::kAggregation) {
    return fmt::format(
        "it uses the aggregation merge engine, and a running Flink sink could no longer undo its writes "
        "after a failure. {}",
        mirror_advice(info, count));
  }
  if (info.options.lake_historical_partition || has_historical_partition(table)) {
    return fmt::format("its historical partition must have the bucket count of every expired partition. {}",
                       how_to_drop_historical_partition(table));
  }
  if (info.options.lake_format == model::LakeFormat::kIceberg && info.has_bucket_key() &&
      (info.options.lake_enabled || table.lake)) {
    return fmt::format("{}. {}", kIcebergBucketCount, mirror_advice(info, count));
  }
  return {};
}

bool needs_routing_fence(const TableState& table) {
  return !table.registration.initial_bucket_count && !table.registration.bucket_keys.empty() &&
         !table.partitions.empty();
}

// A leader that the coordinator has lost may still accept writes, and would not hear of the fence.
Status check_leaders_reachable(const State& state, const TableState& table) {
  for (const auto& [name, partition] : table.partitions) {
    for (const auto& [id, bucket] : partition.buckets) {
      if (state.is_reachable(bucket.leadership.leader)) continue;
      return make_error(ErrorCode::kInvalidAlterTable,
                        "cannot change the bucket count of table {} while bucket {} of partition {} has no "
                        "leader; retry when it has one",
                        table.path, id, name);
    }
  }
  return {};
}

Plan store_rescaled(const State& state, TableState table, Timestamp now) {
  table.registration.modified = std::max(now, table.registration.modified);
  Plan plan;
  plan.writes.push_back(metastore::Operation::set(model::node_paths::table(table.path),
                                                  to_buffer(table.registration.to_json())));
  UpdateMetadata news;
  for (const auto& [server, registration] : state.servers) news.servers.push_back(server);
  news.update.tables.push_back(table_info(table));
  if (!news.servers.empty()) plan.sends.emplace_back(std::move(news));
  plan.changes.emplace_back(PutTable{std::move(table)});
  return plan;
}

}  // namespace

Result<Plan> plan_rescale(const State& state, const Settings& settings, const TableState& table,
                          const AlterTable& event, Timestamp now) {
  const int32_t count = event.rescale->bucket_count;
  const model::TableInfo info = table_info(table);
  if (count == info.bucket_count) return Plan();
  if (info.is_topic()) return plan_add_buckets(state, settings, table, event, now);
  if (count < 1) {
    return make_error(ErrorCode::kInvalidAlterTable,
                      "the bucket count of table {} must be at least 1, found {}", table.path, count);
  }
  if (const std::string obstacle = rescale_obstacle(table, info, count); !obstacle.empty()) {
    return make_error(ErrorCode::kInvalidAlterTable, "cannot change the bucket count of table {}: {}",
                      table.path, obstacle);
  }
  const model::TableDescriptor previous = info.descriptor();
  model::TableDescriptor descriptor = previous;
  descriptor.distribution->bucket_count = count;
  if (descriptor.custom_properties.contains(kBucketNumProperty))
    descriptor.custom_properties.set(kBucketNumProperty, std::to_string(count));
  STROM_TRY(validate_table(descriptor, {.max_buckets = settings.max_bucket_num}));
  STROM_TRY(check_table_limits(table.path, descriptor, &previous, settings.max_partition_num));
  if (needs_routing_fence(table)) STROM_TRY(check_leaders_reachable(state, table));
  auto ddl = STROM_TRY(required_lake_ddl(table.path, &previous, descriptor));
  if (ddl && ddl != event.applied) return Plan{.answer = *std::move(ddl)};

  TableState altered = table;
  model::TableRegistration& registration = altered.registration;
  // The fence and the first rescale share an epoch.
  if (registration.initial_bucket_count || registration.bucket_count_epoch == 0)
    ++registration.bucket_count_epoch;
  if (event.rescale->fenced || !needs_routing_fence(table)) {
    registration.initial_bucket_count = registration.initial_bucket_count.value_or(info.bucket_count);
    registration.bucket_count = count;
    registration.custom_properties = descriptor.custom_properties;
  }
  return store_rescaled(state, std::move(altered), now);
}

Status check_bucket_count_property(const TableState& table, const model::Properties& set) {
  const std::string* count = set.find(kBucketNumProperty);
  if (count == nullptr || *count == std::to_string(table.registration.bucket_count)) return {};
  return make_error(
      ErrorCode::kInvalidAlterTable,
      "the property {} does not change the bucket count of table {}, which is {}; use `strom table "
      "alter --buckets`, or TableChange.modifyBucketCount() of the Java client",
      kBucketNumProperty, table.path, table.registration.bucket_count);
}

Status check_options_after_rescale(const TableState& table, const model::TableOptions& options) {
  if (table.registration.bucket_count_epoch == 0) return {};
  if (options.lake_historical_partition) {
    return make_error(
        ErrorCode::kInvalidAlterTable,
        "cannot set {} for table {}: it was rescaled, and the historical partition must have the "
        "bucket count of every expired partition",
        model::kLakeHistoricalPartitionKey, table.path);
  }
  if (options.lake_enabled && options.lake_format == model::LakeFormat::kIceberg &&
      !table.registration.bucket_keys.empty()) {
    return make_error(
        ErrorCode::kInvalidAlterTable,
        "cannot enable the lake for table {}: it was rescaled, and {}. Copy the rows into a new "
        "table",
        table.path, kIcebergBucketCount);
  }
  return {};
}

}  // namespace strom::coordinator
