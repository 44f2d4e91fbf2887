// Partitions: create and drop.
#include "base/contains.h"
#include "coordinator/admission.h"
#include "coordinator/assignment.h"
#include "coordinator/auto_partition.h"
#include "coordinator/election.h"
#include "coordinator/leader_rack.h"
#include "coordinator/plan.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/refill.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

Result<const TableState*> partitioned_table(const State& state, const TablePath& path) {
  const TableState* table = state.find_table(path);
  if (table == nullptr) return make_error(ErrorCode::kTableNotExist, "table {} does not exist", path);
  if (!table->is_partitioned()) {
    return make_error(ErrorCode::kTableNotPartitioned, "table {} is not partitioned", path);
  }
  return table;
}

Error partition_exists(const TableState& table, const std::string& name) {
  return make_error(ErrorCode::kPartitionAlreadyExists, "partition {} of table {} already exists", name,
                    table.path);
}

// What a new partition must satisfy besides its name.
Status check_limits(const Settings& settings, const TableState& table, const std::string& name) {
  if (table.partitions.contains(name)) return partition_exists(table, name);
  const size_t system = table.partitions.count(std::string(model::kHistoricalPartition));
  if (name != model::kHistoricalPartition &&
      table.partitions.size() - system >= static_cast<size_t>(settings.max_partition_num)) {
    return make_error(
        ErrorCode::kPartitionMaxNum,
        "table {} has reached the limit of {} partitions (max.partition.num); drop some or raise the limit",
        table.path, table.partitions.size() - system);
  }
  if (table.registration.bucket_count > settings.max_bucket_num) {
    return make_error(ErrorCode::kBucketMaxNum,
                      "a partition of table {} has {} buckets, but max.bucket.num is {}", table.path,
                      table.registration.bucket_count, settings.max_bucket_num);
  }
  return {};
}

Status check_time(const TableState& table, const model::ResolvedPartition& partition, Timestamp now) {
  const model::TableInfo info = table_info(table);
  const model::AutoPartitionOptions& options = info.options.auto_partition;
  if (options.enabled)
    return model::validate_auto_partition_time(options, STROM_TRY(options.zone()), partition, now);
  // An explicit time format still applies, unless no row could match it: DATE values have a fixed format.
  const std::string& key = options.time_key(partition.keys);
  if (partition.find(key) == nullptr || table.schema.find(key)->type.root == model::TypeRoot::kDate)
    return {};
  return model::validate_auto_partition_time(options, model::TimeZone(), partition, now);
}

// An ALTER or an undo may have prolonged the retention since the expiry was queued.
bool is_due(const TableState& table, const std::string& name, Timestamp now) {
  return name == model::kHistoricalPartition ||
         contains(expired_partitions(table, table.registration.properties, now), name);
}

struct NewPartition {
  std::string name;
  std::map<BucketId, std::vector<ServerId>> assignment;  // empty: it is there already, and that is fine
};

Result<NewPartition> check(const State& state, const Settings& settings, const TableState& table,
                           const CreatePartition& event, const Input& input) {
  const auto use = event.historical ? model::PartitionUse::kExisting : model::PartitionUse::kNew;
  auto resolved =
      STROM_TRY(model::resolve_partition(event.path, table.registration.partition_keys, event.spec, use));
  NewPartition made{resolved.name(), {}};
  if ((event.ignore_if_exists || event.is_swap) && table.partitions.contains(made.name)) return made;
  if (event.historical && !table_info(table).options.lake_historical_partition) return made;  // altered since
  // A mirror copies every partition of its source, however old.
  if (!event.historical && event.mirror == 0 && !event.is_swap)
    STROM_TRY(check_time(table, resolved, input.now));
  STROM_TRY(check_partition_directory(made.name, PartitionId(state.next_partition_id)));
  const int32_t replication_factor = table_info(table).options.replication_factor.value_or(1);
  made.assignment =
      STROM_TRY(assign_replicas(new_partition_buckets(state, table, made.name), replication_factor,
                                servers_for_replicas(state, replication_factor, min_in_sync(state, settings)),
                                input.random, leader_rack_of(table)));
  if (!event.is_swap) STROM_TRY(check_limits(settings, table, made.name));
  STROM_TRY(check_document_size(ErrorCode::kBucketMaxNum, "the replica assignment",
                                model::PartitionAssignment{table.id(), made.assignment}.to_json().size()));
  return made;
}

}  // namespace

Plan plan_create_partition(const State& state, const Settings& settings, const CreatePartition& event,
                           const Input& input) {
  Plan plan;
  auto table = partitioned_table(state, event.path);
  auto made =
      table.ok() ? check(state, settings, **table, event, input) : Result<NewPartition>(table.error());
  if (!made.ok()) {
    plan.reply = std::move(made).error();
    return plan;
  }
  if (made->assignment.empty()) return plan;
  plan.in_parts = true;  // there is no partition before its own node, which comes last

  const TableId table_id = (*table)->id();
  const PartitionId id(state.next_partition_id);
  PartitionState partition{made->name, {table_id, id, take_remote_dir(state, settings, plan)}, {}};
  if ((*table)->registration.bucket_count_epoch > 0)
    partition.registration.bucket_count = static_cast<int32_t>(made->assignment.size());
  model::PartitionAssignment document{table_id, made->assignment};
  plan.writes.push_back(
      Operation::put(std::string(node_paths::kPartitionIdCounter), model::encode_counter(id.value + 1)));
  plan.writes.push_back(Operation::put(node_paths::partition_assignment(id), to_buffer(document.to_json())));
  std::vector<BucketLeadership> leaders;
  for (auto& [bucket_id, replicas] : made->assignment) {
    const TableBucket bucket{table_id, id, bucket_id};
    LeaderAndIsr elected = with_standby(**table, replicas, elect_first(state, **table, replicas));
    plan.writes.push_back(Operation::put(node_paths::leader_and_isr(bucket), to_buffer(elected.to_json())));
    leaders.push_back({{event.path, made->name}, bucket, replicas, elected});
    partition.buckets[bucket_id] = {replicas, std::move(elected)};
  }
  note_reused_names(state, table_id, {made->name}, std::nullopt, plan);
  plan.writes.push_back(Operation::create(node_paths::partition(event.path, made->name),
                                          to_buffer(partition.registration.to_json())));
  plan.changes.push_back(SetNextIds{state.next_table_id, id.value + 1});
  plan.changes.push_back(PutPartition{event.path, std::move(partition)});
  MetadataUpdate update;
  update.partitions.push_back({table_id, made->name, id});
  tell_leaders(state, std::move(leaders), std::move(update), plan);
  return plan;
}

Plan plan_drop_partition(const State& state, const Settings& settings, const DropPartition& event,
                         Timestamp now) {
  Plan plan;
  auto table = partitioned_table(state, event.path);
  if (!table.ok()) {
    plan.reply = table.error();
    return plan;
  }
  auto resolved = model::resolve_partition(event.path, (*table)->registration.partition_keys, event.spec,
                                           model::PartitionUse::kExisting);
  if (!resolved.ok()) {
    plan.reply = resolved.error();
    return plan;
  }
  auto found = (*table)->partitions.find(resolved->name());
  if (found == (*table)->partitions.end() ||
      (event.id && found->second.registration.partition_id != *event.id)) {
    if (!event.ignore_if_missing) {
      plan.reply = make_error(ErrorCode::kPartitionNotExists, "partition {} of table {} does not exist",
                              resolved->qualified_name(), event.path);
    }
    return plan;
  }
  const PartitionState& partition = found->second;
  if (partition.name == model::kHistoricalPartition &&
      table_info(**table).options.lake_historical_partition) {
    plan.reply = make_error(ErrorCode::kPartitionSpecInvalid,
                            "the historical partition of table {} is in use; set {}=false", event.path,
                            model::kLakeHistoricalPartitionKey);
    return plan;
  }
  const model::Refill& refill = (*table)->registration.refill;
  if (event.expiry && (refill.is_active() || !is_due(**table, partition.name, now) ||
                       !may_expire(**table, partition, *event.expiry, now)))
    return plan;
  if (event.is_swap && (refill.step != model::Refill::Step::kDecided || refill.id != event.keep->id))
    return plan;
  std::optional<ReplacementState> keeper = keeper_of(state, **table, partition, event, now);
  // No client waits for an expiry, so one that could not be undone waits for the record's deadline.
  if (keeper && event.expiry && !is_ready_to_keep(**table, partition, keeper->seal, now)) return plan;
  const PartitionId id = partition.registration.partition_id;
  plan.writes.push_back(Operation::remove_tree(node_paths::partition(event.path, partition.name)));
  plan.changes.push_back(ErasePartition{event.path, partition.name});
  UpdateMetadata news;
  for (const auto& [server, registration] : state.servers) news.servers.push_back(server);
  news.update.dropped_partitions.push_back({(*table)->id(), partition.name, id});
  if (!news.servers.empty()) plan.sends.push_back(std::move(news));
  if (keeper) {
    keep_partition(state, **table, partition, *keeper, now, plan);
    put_replacement(state, *std::move(keeper), plan);
    return plan;
  }
  if (event.expiry) note_expiry(state, (*table)->id(), id, plan);
  begin_deletion(state, (*table)->id(), id, partition.buckets, plan);
  add_snapshots_to_garbage(settings, **table, &partition, plan);
  return plan;
}

}  // namespace strom::coordinator
