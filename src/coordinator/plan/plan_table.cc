// Tables: create and drop.
#include "coordinator/admission.h"
#include "coordinator/assignment.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/election.h"
#include "coordinator/lake/locations.h"
#include "coordinator/lake/rules.h"
#include "coordinator/leader_rack.h"
#include "coordinator/plan.h"
#include "coordinator/plan/table_defaults.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/refill.h"
#include "coordinator/topic_names.h"
#include "coordinator/validation.h"
#include "coordinator/views.h"
#include "model/node_paths.h"
#include "model/rebuild.h"
#include "model/topic.h"

namespace strom::coordinator {

using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

Result<model::TableDescriptor> check_descriptor(const State& state, const Settings& settings,
                                                const CreateTable& event) {
  STROM_TRY(event.path.validate());
  STROM_TRY(model::validate_topic_table(event.path.table, event.descriptor));
  STROM_TRY(check_start_offsets(event.descriptor.properties));
  const bool has_key = event.descriptor.has_primary_key();
  const bool is_internal = event.path.database == model::kSystemDatabase;
  if (!is_internal && !(has_key ? settings.allow_kv_tables : settings.allow_log_tables)) {
    return make_error(
        ErrorCode::kInvalidTable, "creating {} tables is disabled: the server option {} is false",
        has_key ? "primary-key" : "log", has_key ? "allow.create.kv.tables" : "allow.create.log.tables");
  }
  auto descriptor = STROM_TRY(apply_system_defaults(
      event.descriptor, {settings.default_bucket_number, settings.default_replication_factor}));
  const std::string lake = lake_format(state, settings);
  // A lake format would change how the keys of an internal table are encoded and bucketed.
  if (!is_internal && !lake.empty() && !descriptor.properties.contains(model::kLakeFormatKey))
    descriptor.properties.set(model::kLakeFormatKey, lake);
  if (event.with_defaults && !is_internal) add_table_defaults(state, settings, event.descriptor, descriptor);
  if (is_lake_enabled(descriptor.properties))
    STROM_TRY(complete_new_lake_table(lake_config(state, settings), descriptor));
  STROM_TRY(validate_table(descriptor, {.max_buckets = settings.max_bucket_num}));
  // A table that exists is not checked against limits that it may predate.
  if (state.find_table(event.path) != nullptr && !event.successor_of) return descriptor;
  STROM_TRY(check_no_view(state, event.path));
  if (const TableState* table = table_behind_topic(state, descriptor.properties))
    return make_error(ErrorCode::kTableAlreadyExist, "{} already exists as a table", table->path);
  STROM_TRY(check_leader_rack(state, descriptor.properties));
  STROM_TRY(check_database_directory(event.path.database));
  STROM_TRY(check_table_limits(event.path, descriptor, nullptr, settings.max_partition_num));
  return descriptor;
}

// Returns the name that the table is created under.
Result<TablePath> created_path(const State& state, const CreateTable& event) {
  if (!event.successor_of) return event.path;
  if (event.successor_of->value <= 0 || event.successor_of->value >= state.next_replacement_id ||
      event.descriptor.custom_properties.contains(model::kSuccessorKeepsBucketsKey))
    return no_replacement(event.path, *event.successor_of);
  const model::Properties& properties = event.descriptor.properties;
  if (properties.contains(model::kKafkaTopicKey))
    return Error{ErrorCode::kUnsupportedVersion, "the new table is a topic"};
  if (STROM_TRY(model::TableOptions::parse(properties)).lake_historical_partition)
    return Error{ErrorCode::kUnsupportedVersion, "the new table has a historical partition"};
  // A rebuild copies only a table at rest, and starts again if that changes.
  if (const TableState* table =
          properties.contains(model::kMirrorKey) ? state.find_table(event.path) : nullptr) {
    if (const std::string reason = why_no_refill(*table); !reason.empty())
      return make_error(ErrorCode::kInvalidTable, "table {} cannot be rebuilt, because {}", event.path,
                        reason);
    if (table->registration.refill.is_active() || (is_lake_table(*table) && awaits_lake_name(*table)))
      return make_error(ErrorCode::kRequestTimeOut, "the servers are still replacing the rows of {}; retry",
                        event.path);
  }
  return model::successor_path(event.path, event.successor_of->value);
}

// Nodes and news of the buckets of a new table: assignment, leader, notices.
void add_buckets(const State& state, TableState& table, std::map<BucketId, std::vector<ServerId>> assignment,
                 Plan& plan) {
  model::TableAssignment document{assignment};
  plan.writes.push_back(
      Operation::put(node_paths::table_assignment(table.id()), to_buffer(document.to_json())));
  for (auto& [id, replicas] : assignment) {
    BucketState bucket{replicas, with_standby(table, replicas, elect_first(state, table, replicas))};
    plan.writes.push_back(Operation::put(node_paths::leader_and_isr({table.id(), std::nullopt, id}),
                                         to_buffer(bucket.leadership.to_json())));
    table.buckets[id] = std::move(bucket);
  }
}

std::vector<BucketLeadership> leaderships(const TableState& table) {
  std::vector<BucketLeadership> all;
  for (const auto& [id, bucket] : table.buckets) {
    all.push_back(
        {{table.path, std::nullopt}, {table.id(), std::nullopt, id}, bucket.replicas, bucket.leadership});
  }
  return all;
}

}  // namespace

Plan plan_create_table(const State& state, const Settings& settings, const CreateTable& event,
                       const Input& input) {
  auto refuse = [](Error error) {
    Plan refused;
    refused.reply = std::move(error);
    return refused;
  };
  auto descriptor = check_descriptor(state, settings, event);
  if (!descriptor.ok()) return refuse(descriptor.error());
  const Result<TablePath> path = created_path(state, event);
  if (!path.ok()) return refuse(path.error());
  const Status located = check_lake_locations(settings.options, {}, *descriptor);
  if (!located.ok()) return refuse(located.error());
  const TableId id(state.next_table_id);
  Plan plan{.in_parts = true};  // there is no table before its own node, which comes last
  const std::string remote_dir =
      descriptor->is_partitioned() ? settings.remote_data_dir : take_remote_dir(state, settings, plan);
  auto registration = model::TableRegistration::make(id, *descriptor, remote_dir, input.now);
  if (!registration.ok()) return refuse(registration.error());
  registration->enforces_ttl = event.enforces_ttl;
  registration->custom_properties.erase(model::kRebuiltFromKey);  // A copy of a table's options may have it.
  auto assignment = assign_new_table(state, settings, *registration, event.assignment, input.random);
  if (!assignment.ok()) return refuse(assignment.error());
  if (event.ignore_if_exists && state.find_table(*path) != nullptr) return {};
  if (!state.databases.contains(event.path.database)) {
    return refuse(
        make_error(ErrorCode::kDatabaseNotExist, "database {} does not exist", event.path.database));
  }
  if (state.find_table(*path) != nullptr) {
    return refuse(make_error(ErrorCode::kTableAlreadyExist, "table {} already exists", event.path));
  }
  auto ddl = required_lake_ddl(event.path, nullptr, *descriptor).value();
  if (ddl && ddl != event.applied) return {.answer = *std::move(ddl)};

  publish_new_table(state, {*path, std::move(*registration), model::SchemaId(1), descriptor->schema, {}, {}},
                    *std::move(assignment), plan);
  return plan;
}

Result<model::BucketAssignments> assign_new_table(const State& state, const Settings& settings,
                                                  const model::TableRegistration& table,
                                                  const std::vector<std::vector<ServerId>>& chosen,
                                                  uint64_t random) {
  if (table.is_partitioned()) return model::BucketAssignments();
  const auto options = STROM_TRY(model::TableOptions::parse(table.properties));
  const int32_t factor = options.replication_factor.value_or(1);
  model::BucketAssignments assignment = STROM_TRY(
      !chosen.empty() ? accept_assignment(state, chosen, table.bucket_count, factor)
                      : assign_replicas(table.bucket_count, factor,
                                        servers_for_replicas(state, factor, min_in_sync(state, settings)),
                                        random, options.leader_rack));
  STROM_TRY(check_document_size(ErrorCode::kBucketMaxNum, "the replica assignment",
                                model::TableAssignment{assignment}.to_json().size()));
  return assignment;
}

void publish_new_table(const State& state, TableState table, model::BucketAssignments assignment,
                       Plan& plan) {
  const int64_t next_id = table.id().value + 1;
  // A schema that a failed attempt left behind is overwritten: without a table node it means nothing.
  plan.writes.push_back(
      Operation::put(node_paths::schema(table.path, table.schema_id), to_buffer(table.schema.to_json())));
  plan.writes.push_back(
      Operation::put(std::string(node_paths::kTableIdCounter), model::encode_counter(next_id)));
  if (!table.is_partitioned()) add_buckets(state, table, std::move(assignment), plan);
  plan.writes.push_back(
      Operation::put(node_paths::table(table.path), to_buffer(table.registration.to_json())));
  plan.changes.push_back(SetNextIds{next_id, state.next_partition_id});
  MetadataUpdate update;
  update.tables.push_back(table_info(table));
  tell_leaders(state, leaderships(table), std::move(update), plan);
  plan.changes.push_back(PutTable{std::move(table)});
}

void announce_drop(const State& state, const TableState& table, Plan& plan) {
  plan.changes.push_back(EraseTable{table.path});
  UpdateMetadata news;
  for (const auto& [server, registration] : state.servers) news.servers.push_back(server);
  news.update.dropped_tables.push_back({table.path, table.id()});
  for (const auto& [name, partition] : table.partitions) {
    news.update.dropped_partitions.push_back({table.id(), name, partition.registration.partition_id});
  }
  if (!news.servers.empty()) plan.sends.push_back(std::move(news));
}

void drop_table(const State& state, const Settings& settings, const TableState& table, Plan& plan) {
  plan.writes.push_back(Operation::remove_tree(node_paths::table(table.path)));
  // Other tables lose this node with their assignment.
  if (table.lake && table.is_partitioned())
    plan.writes.push_back(Operation::remove_tree(node_paths::table_assignment(table.id())));
  announce_drop(state, table, plan);
  if (!table.is_partitioned()) begin_deletion(state, table.id(), std::nullopt, table.buckets, plan);
  for (const auto& [name, partition] : table.partitions) {
    begin_deletion(state, table.id(), partition.registration.partition_id, partition.buckets, plan);
  }
  add_snapshots_to_garbage(settings, table, nullptr, plan);
}

Plan plan_drop_table(const State& state, const Settings& settings, const DropTable& event, Timestamp now) {
  Plan plan;
  const TableState* table = state.find_table(event.path);
  if (table != nullptr && event.id && table->id() != *event.id) table = nullptr;
  // The decision may have been committed after this drop was queued.
  if (const TableState* target =
          event.is_successor ? state.find_table(model::public_path(event.path)) : nullptr;
      target != nullptr && target->registration.refill.copies_from(event.id))
    return plan;
  if (table != nullptr && event.keep) {
    plan.reply = keep_table(state, *table, *event.keep, now, plan);
  } else if (table != nullptr) {
    plan.removes_in_steps = true;
    drop_table(state, settings, *table, plan);
  } else if (!event.ignore_if_missing) {
    plan.reply = make_error(ErrorCode::kTableNotExist, "table {} does not exist", event.path);
  }
  return plan;
}

}  // namespace strom::coordinator
