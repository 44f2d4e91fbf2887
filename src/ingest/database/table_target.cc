#include "ingest/database/table_target.h"

#include "base/logging.h"
#include "client/dropped_tables.h"
#include "ingest/database/columns.h"
#include "ingest/database/key_types.h"
#include "model/sequence_groups.h"

namespace strom::ingest::database {

namespace {

void erase_prefixes(model::Properties& properties, std::initializer_list<std::string_view> prefixes) {
  for (const auto& [key, value] : model::Properties(properties)) {
    if (std::ranges::any_of(prefixes, [&](std::string_view prefix) { return key.starts_with(prefix); }))
      properties.erase(key);
  }
}

}  // namespace

// More buckets would slow every range query, which reads a row group of each.
std::optional<int32_t> buckets_for_size(const Worker& worker, int64_t estimated_rows) {
  constexpr int64_t kRowsPerBucket = 16'000'000;
  constexpr int64_t kSmallBuckets = 16;
  constexpr int64_t kRowsPerLargeBucket = 64'000'000;
  constexpr int64_t kMostBuckets = 256;
  const int64_t but_one = std::max<int64_t>(estimated_rows, 1) - 1;
  int64_t count = std::clamp((but_one / kRowsPerLargeBucket) + 1,
                             std::min((but_one / kRowsPerBucket) + 1, kSmallBuckets), kMostBuckets);
  count = std::min<int64_t>(count, worker.options().get(option::kMaxBucketNum));
  if (worker.pipeline().buckets || count <= worker.options().get(option::kDefaultBucketNumber))
    return std::nullopt;
  return static_cast<int32_t>(count);
}

Result<model::TableDescriptor> new_target(const Worker& worker, const model::Schema& schema,
                                          int64_t estimated_rows) {
  model::TableDescriptor table =
      target_descriptor(worker, STROM_TRY(with_usable_key(schema, target_lake_format(worker))));
  if (const auto count = buckets_for_size(worker, estimated_rows); count && worker.pipeline().auto_buckets)
    table.distribution->bucket_count = count;
  if (table.has_primary_key()) return table;
  // Without a bucket key, all rows of a source go to one bucket.
  table.distribution->bucket_count = 1;
  table.properties.set(model::kLogTtlKey, "0ms");
  erase_prefixes(table.properties, {"table.kv.", model::kDeleteBehaviorKey, model::kChangelogImageKey});
  erase_prefixes(table.custom_properties, {"paimon.changelog-producer", "paimon.deletion-vectors."});
  return table;
}

Status check_usable_target(const model::TableInfo& target, const SourceTable& table, bool allows_narrow_key) {
  if (table.append_only == target.has_primary_key()) {
    return Error{kTableBroken, table.append_only
                                   ? "the table is append-only, but its target has a primary key"
                                   : "the table is not append-only, but its target is a log table"};
  }
  STROM_TRY((allows_narrow_key ? check_same_key : check_key_fits)(target.schema, table));
  if (target.is_topic() || !target.schema.auto_increment_columns().empty())
    return make_error(kTableBroken, "the target is a topic, or has an auto-increment column");
  if (target.is_partitioned() || target.options.merge_engine ||
      target.properties.contains(model::kSequenceGroupsKey) ||
      target.options.delete_behavior.value_or(model::DeleteBehavior::kAllow) != model::DeleteBehavior::kAllow)
    return make_error(
        kTableBroken,
        "the target has partitions, a merge engine or sequence groups, or does not allow deletes");
  if (table.append_only && target.options.log_ttl > Millis(0))
    return make_error(kTableBroken, "the rows of the target expire, because its {} is not 0",
                      model::kLogTtlKey);
  return {};
}

Result<model::TableDescriptor> successor_of(const Worker& worker, const model::TableInfo& old,
                                            const model::Schema& schema) {
  model::TableDescriptor table = STROM_TRY(new_target(worker, schema, 0));
  table.comment = old.comment;
  table.properties = old.properties;
  table.custom_properties = old.custom_properties;
  // The server reports its catalog among the properties.
  erase_prefixes(table.properties, {"table.datalake.paimon.", "table.datalake.iceberg."});
  return table;
}

async::Task<Result<model::TableInfo>> recreate_target(Worker& worker, model::TableInfo old,
                                                      model::TableDescriptor table) {
  // Each step follows an unchanged checkpoint. The coordinator refuses that if the worker was replaced, or if
  // the cluster may not release remote files (coordinator/release_guard.h).
  STROM_CO_TRY(co_await worker.store(worker.checkpoint()));
  const Status moved = co_await worker.blocking([&] { return worker.lake().move_unowned_aside(old); });
  if (!moved.ok()) co_return in_context(moved.error(), "failed to move the lake table of {}", old.path);
  STROM_CO_TRY(co_await worker.store(worker.checkpoint()));
  const client::DropOptions keep{.if_missing = client::IfMissing::kIgnore, .id = old.table_id};
  STROM_CO_TRY(co_await client::drop_table(worker.connection(), old.path, keep, worker.deadline()));
  const async::Deadline deadline = worker.deadline();
  while (!deadline.passed(worker.loop()) && !worker.stopping()) {
    model::TableInfo created = STROM_CO_TRY(co_await create_target(worker, old.path.table, table));
    if (created.table_id != old.table_id) {
      log_info("ingest", "recreated table pipeline={} table={} dropped_id={}", worker.pipeline().name,
               old.path, old.table_id);
      co_return created;
    }
    co_await worker.pause(Millis(50));
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the new table {}", old.path);
}

}  // namespace strom::ingest::database
