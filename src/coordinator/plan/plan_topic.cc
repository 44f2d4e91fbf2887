// More buckets for a Kafka topic, where those of a mirror start, and deleting the oldest records of a topic
// or an unpartitioned log table.
#include <algorithm>

#include "coordinator/admission.h"
#include "coordinator/assignment.h"
#include "coordinator/election.h"
#include "coordinator/lake/rules.h"
#include "coordinator/leader_rack.h"
#include "coordinator/plan.h"
#include "coordinator/validation.h"
#include "model/mirror.h"
#include "model/mirror_guard.h"
#include "model/mirror_offsets.h"
#include "model/node_paths.h"

namespace strom::coordinator {

namespace {

// All new buckets are written in one commit, which must stay below ZooKeeper's limit.
constexpr int32_t kMaxAddedBuckets = 1024;

Status check_added_buckets(const TableState& table, int32_t count) {
  const int32_t current = table.registration.bucket_count;
  if (count < current) {
    return make_error(ErrorCode::kInvalidAlterTable,
                      "topic table {} has {} buckets, and the count can only grow; found {}", table.path,
                      current, count);
  }
  if (count - current <= kMaxAddedBuckets) return {};
  return make_error(ErrorCode::kBucketMaxNum,
                    "cannot add {} buckets to table {} at once, the limit is {}; add them in steps",
                    count - current, table.path, kMaxAddedBuckets);
}

// Adds the buckets from the current count up to the new one to `table`, and their nodes to `plan`.
Status assign_added_buckets(const State& state, const Settings& settings, const Rescale& rescale,
                            uint64_t random, TableState& table, Plan& plan) {
  const int32_t count = rescale.bucket_count;
  const int32_t first = table.registration.bucket_count;
  const int32_t factor = table_info(table).options.replication_factor.value_or(1);
  const auto servers = servers_for_replicas(state, factor, min_in_sync(state, settings));
  const auto assigned =
      STROM_TRY(rescale.assignment.empty()
                    ? assign_replicas(count - first, factor, servers, random, leader_rack_of(table))
                    : accept_assignment(state, rescale.assignment, count - first, factor));
  for (const auto& [index, replicas] : assigned) {
    const BucketId id(first + index.value);
    const BucketState bucket{replicas, elect_first(state, table, replicas)};
    plan.writes.push_back(
        metastore::Operation::put(model::node_paths::leader_and_isr({table.id(), std::nullopt, id}),
                                  to_buffer(bucket.leadership.to_json())));
    STROM_CHECK(!table.buckets.contains(id), "table {} already has bucket {}", table.path, id);
    table.buckets[id] = bucket;
  }
  model::TableAssignment assignment;
  for (const auto& [id, bucket] : table.buckets) assignment.buckets[id] = bucket.replicas;
  const std::string json = assignment.to_json();
  STROM_TRY(check_document_size(ErrorCode::kBucketMaxNum, "the replica assignment", json.size()));
  plan.writes.push_back(
      metastore::Operation::put(model::node_paths::table_assignment(table.id()), to_buffer(json)));
  table.registration.bucket_count = count;
  return {};
}

// The servers are also told of `buckets`.
void store_topic(const State& state, TableState table, std::vector<BucketLeadership> buckets, Plan& plan) {
  plan.writes.push_back(metastore::Operation::set(model::node_paths::table(table.path),
                                                  to_buffer(table.registration.to_json())));
  MetadataUpdate update;
  update.tables.push_back(table_info(table));
  tell_leaders(state, std::move(buckets), std::move(update), plan);
  plan.changes.emplace_back(PutTable{std::move(table)});
}

Result<Plan> raise_start_offsets(const State& state, const DeleteRecords& event, Timestamp now) {
  const TableState* table = state.find_table(event.table);
  if (table == nullptr || !table->schema.primary_key().empty())
    return make_error(ErrorCode::kUnknownTableOrBucket, "no log table has the ID {}", event.table);
  model::TopicOptions topic = table_info(*table).options.topic;
  bool raised = false;
  for (const auto& [id, wanted] : event.buckets) {
    const auto bucket = table->buckets.find(id);
    if (bucket == table->buckets.end())
      return make_error(ErrorCode::kUnknownTableOrBucket, "table {} has no bucket {}", table->path, id);
    // INV-4: after an unclean election, the offset may be that of a record which is yet to be written.
    if (wanted.leader_epoch != bucket->second.leadership.leader_epoch) {
      return make_error(ErrorCode::kFencedLeaderEpoch,
                        "bucket {} of table {}: the deletion has leader epoch {}; the current epoch is {}",
                        id, table->path, wanted.leader_epoch, bucket->second.leadership.leader_epoch);
    }
    if (wanted.offset <= topic.start_offset(id)) continue;
    topic.start_offsets[id] = wanted.offset;
    raised = true;
  }
  Plan plan;
  if (!raised) return plan;
  TableState altered = *table;
  altered.registration.properties.set(model::kStartOffsetsKey,
                                      model::format_start_offsets(topic.start_offsets));
  // Time travel takes this as the time before which the log may lack rows.
  if (topic.name.empty()) altered.registration.modified = std::max(now, table->registration.modified);
  const model::TableDescriptor previous = table_info(*table).descriptor();
  STROM_TRY(check_table_limits(table->path, table_info(altered).descriptor(), &previous, INT32_MAX));
  store_topic(state, std::move(altered), {}, plan);
  return plan;
}

}  // namespace

Result<Plan> plan_add_buckets(const State& state, const Settings& settings, const TableState& table,
                              const AlterTable& event, Timestamp now) {
  const int32_t count = event.rescale->bucket_count;
  STROM_TRY(check_added_buckets(table, count));
  const model::TableDescriptor previous = table_info(table).descriptor();
  model::TableDescriptor descriptor = previous;
  descriptor.distribution->bucket_count = count;
  STROM_TRY(validate_table(descriptor, {.max_buckets = settings.max_bucket_num}));
  STROM_TRY(check_table_limits(table.path, descriptor, &previous, settings.max_partition_num));
  Plan plan;
  TableState grown = table;
  // The sum makes repeated additions start on different servers.
  const auto start = static_cast<uint64_t>(table.id().value + table.registration.bucket_count);
  STROM_TRY(assign_added_buckets(state, settings, *event.rescale, start, grown, plan));
  auto ddl = STROM_TRY(required_lake_ddl(table.path, &previous, descriptor));
  if (ddl && ddl != event.applied) return Plan{.answer = *std::move(ddl)};
  grown.registration.modified = std::max(now, table.registration.modified);
  std::vector<BucketLeadership> buckets;
  for (const auto& [id, bucket] : grown.buckets) {
    if (table.buckets.contains(id)) continue;
    buckets.push_back(
        {{table.path, std::nullopt}, {table.id(), std::nullopt, id}, bucket.replicas, bucket.leadership});
  }
  store_topic(state, std::move(grown), std::move(buckets), plan);
  return plan;
}

Status check_start_offsets(const model::Properties& properties) {
  if (!properties.contains(model::kStartOffsetsKey)) return {};
  if (!properties.contains(model::kMirrorKey) || !properties.contains(model::kKafkaTopicKey))
    return make_error(ErrorCode::kInvalidConfig, "'{}' is set by the server; remove it",
                      model::kStartOffsetsKey);
  const model::TableOptions options = STROM_TRY(model::TableOptions::parse(properties));
  const bool is_diskless = options.storage == model::TableStorage::kObject;
  const int64_t limit = is_diskless ? model::kMaxMirrorGap : model::kMaxMirrorOffset;
  for (const auto& [bucket, offset] : options.topic.start_offsets) {
    if (offset.value <= limit) continue;
    return make_error(ErrorCode::kInvalidConfig, "partition {} of {}topic {} starts at {}, the limit is {}",
                      bucket, is_diskless ? "the diskless " : "", options.topic.name, offset, limit);
  }
  return {};
}

// An existing bucket keeps the start offset that it has, so a late or repeated request deletes nothing.
Result<Plan> plan_start_offsets(const State& state, const TableState& table, const AlterTable& event) {
  STROM_TRY(model::check_mirror_writer(table.path, table.registration.properties, event.mirror));
  if (event.set.size() > 1 || !event.reset.empty()) {
    return make_error(ErrorCode::kInvalidAlterTable, "'{}' of table {} needs a request of its own",
                      model::kStartOffsetsKey, table.path);
  }
  const model::TableOptions wanted = STROM_TRY(model::TableOptions::parse(event.set));
  const model::TableInfo previous = table_info(table);
  model::StartOffsets offsets = previous.options.topic.start_offsets;
  for (const auto& [bucket, offset] : wanted.topic.start_offsets) {
    const bool exists = table.buckets.contains(bucket);
    if (exists && offsets.contains(bucket)) continue;
    if (exists && offset.value > model::kMaxMirrorGap) {
      return make_error(ErrorCode::kInvalidConfig,
                        "the existing bucket {} of {} cannot start at offset {}, the limit is {}; drop the "
                        "empty topic",
                        bucket, table.path, offset, model::kMaxMirrorGap);
    }
    offsets[bucket] = offset;
  }
  Plan plan;
  if (offsets == previous.options.topic.start_offsets) return plan;
  TableState altered = table;
  altered.registration.properties.set(model::kStartOffsetsKey, model::format_start_offsets(offsets));
  STROM_TRY(check_start_offsets(altered.registration.properties));
  const model::TableDescriptor before = previous.descriptor();
  STROM_TRY(check_table_limits(table.path, table_info(altered).descriptor(), &before, INT32_MAX));
  store_topic(state, std::move(altered), {}, plan);
  return plan;
}

Plan plan_delete_records(const State& state, const DeleteRecords& event, Timestamp now) {
  auto made = raise_start_offsets(state, event, now);
  return made.ok() ? *std::move(made) : Plan{.reply = std::move(made).error()};
}

}  // namespace strom::coordinator
