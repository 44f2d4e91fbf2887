// Tables that come with their data: an undropped one, and one from a backup copy.
#include <algorithm>

#include "base/contains.h"
#include "coordinator/admission.h"
#include "coordinator/assignment.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/lake/rules.h"
#include "coordinator/leader_rack.h"
#include "coordinator/restore_election.h"
#include "coordinator/settlement.h"
#include "coordinator/views.h"
#include "coordinator/wal/rules.h"
#include "model/node_paths.h"
#include "model/topic_options.h"

namespace strom::coordinator {

using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

Plan refuse_attachment(Error error) {
  Plan refused;
  refused.reply = std::move(error);
  return refused;
}

Status check_names_are_free(const State& state, const TableState& table) {
  if (state.find_table(table.path) != nullptr) {
    return make_error(ErrorCode::kTableAlreadyExist, "table {} already exists; drop it first", table.path);
  }
  STROM_TRY(check_no_view(state, table.path));
  if (!is_lake_table(table) && !table.lake) return {};
  return check_lake_path_is_free(state, {table.path, table_info(table).descriptor(), std::nullopt});
}

// The bucket's leader may still be running, so it gets an epoch without one.
void depose_leader(LeaderAndIsr& state, CoordinatorEpoch epoch) {
  state.leader = model::kNoServer;
  state.leader_epoch = state.leader_epoch.next();
  state.bucket_epoch = state.bucket_epoch.next();
  state.coordinator_epoch = epoch;
  state.standby_replicas.clear();
}

// Leads to awaits_restore_election(): the replicas report their logs before one is elected.
void distrust_replicas(BucketState& bucket) {
  LeaderAndIsr& state = bucket.leadership;
  const std::vector<ServerId> former = state.isr.empty() ? state.unclean : state.isr;
  state.unclean.clear();
  for (const ServerId server : bucket.replicas) {
    if (contains(former, server) || contains(state.eligible, server)) state.unclean.push_back(server);
  }
  if (state.unclean.empty()) state.unclean = bucket.replicas;
  state.isr.clear();
  state.eligible.clear();
  state.loss_epoch = state.leader_epoch;
}

// Write-ahead objects are not kept, so the log continues at the end of the remote log. A leader finds the gap
// if a KV snapshot is ahead of that. The span has no batches, but the leader seals its `stream`, which fences
// a predecessor that has not heard of the drop.
void close_tail(BucketState& bucket, const std::string& stream) {
  LeaderAndIsr& state = bucket.leadership;
  const model::Offset uploaded = bucket.remote_log ? bucket.remote_log->end : model::Offset(0);
  const model::Offset end = std::max(state.wal.consolidated, uploaded);
  model::Offset known = bucket.snapshots.empty() ? end : std::max(end, bucket.snapshots.back().log_offset);
  if (!state.wal.spans.empty() && state.wal.spans.back().stream.empty())
    known = std::max(known, state.wal.spans.back().start);
  state.wal = {end, {{stream, state.leader_epoch, known}}, state.wal.home};
  state.isr = bucket.replicas;
}

// Gives replicas to the buckets that have none.
Status place_buckets(const State& state, const Settings& settings, const TableState& table, Buckets& buckets,
                     uint64_t random) {
  if (std::ranges::none_of(buckets, [](const auto& one) { return one.second.replicas.empty(); })) return {};
  const int32_t factor = table_info(table).options.replication_factor.value_or(1);
  const auto assigned = STROM_TRY(assign_replicas(
      buckets.rbegin()->first.value + 1, factor,
      servers_for_replicas(state, factor, min_in_sync(state, settings)), random, leader_rack_of(table)));
  for (auto& [id, bucket] : buckets) {
    if (bucket.replicas.empty()) bucket.replicas = assigned.at(id);
  }
  return {};
}

Status place_table(const State& state, const Settings& settings, TableState& table, uint64_t random) {
  STROM_TRY(place_buckets(state, settings, table, table.buckets, random));
  for (auto& [name, partition] : table.partitions)
    STROM_TRY(place_buckets(state, settings, table, partition.buckets, ++random));
  return {};
}

// INV-12 for the restarts that no Settlement saw, because the table was dropped.
bool has_data_since_drop(const State& state, const model::DroppedTable& entry, ServerId server) {
  const auto then = entry.incarnations.find(server);
  if (then == entry.incarnations.end()) return true;
  if (const auto live = state.servers.find(server); live != state.servers.end())
    return live->second.life.has_data_of(then->second);
  const auto known = state.known_servers.incarnations.find(server);
  return known != state.known_servers.incarnations.end() && known->second == then->second;
}

void drop_unclean_replicas(const State& state, const model::DroppedTable& entry, BucketState& bucket) {
  LeaderAndIsr& now = bucket.leadership;
  for (const ServerId server : bucket.replicas) {
    if (has_data_since_drop(state, entry, server)) continue;
    std::erase(now.eligible, server);
    if (std::erase(now.isr, server) > 0) now.unclean.push_back(server);
  }
}

// Returns whether only decommissioned servers are known to have all rows of the bucket.
bool is_stranded(const State& state, const BucketState& bucket) {
  const LeaderAndIsr& now = bucket.leadership;
  const auto gone = [&](ServerId server) { return is_decommissioned(state, server); };
  return std::ranges::all_of(now.isr.empty() ? now.unclean : now.isr, gone) &&
         std::ranges::all_of(now.eligible, gone) && std::ranges::any_of(bucket.replicas, gone);
}

// Elects as if every replica had restarted, since none has shown yet that its log is complete.
TableState with_leaders(const State& state, const Settings& settings, const TableState& table) {
  State alone;
  alone.epoch = state.epoch;
  alone.servers = state.servers;
  alone.server_tags = state.server_tags;
  alone.stopping = state.stopping;
  alone.crashed = state.crashed;
  alone.stalls = state.stalls;
  apply(alone, PutTable{table});
  Plan decided;
  Settlement settlement(alone, min_in_sync(state, settings), decided);
  alone.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    for (const ServerId server : place.bucket->replicas) settlement.retry({server, bucket});
    settlement.decide(place, bucket);
  });
  for (const Change& change : decided.changes) apply(alone, change);
  return std::move(alone.tables.at(table.path));
}

model::BucketAssignments assignments_of(const Buckets& buckets) {
  model::BucketAssignments assignments;
  for (const auto& [id, bucket] : buckets) assignments[id] = bucket.replicas;
  return assignments;
}

void put_document(std::string path, const std::string& document, Plan& plan) {
  plan.writes.push_back(Operation::put(std::move(path), to_buffer(document)));
}

// There is no table before its own node, which comes last.
void publish_table(const State& state, TableState table, Plan& plan) {
  plan.in_parts = true;
  Announcement news;
  news.update.tables.push_back(table_info(table));
  if (!table.is_partitioned()) store_buckets(state, table, nullptr, news, plan);
  for (const auto& [name, partition] : table.partitions) {
    store_buckets(state, table, &partition, news, plan);
    put_document(node_paths::partition(table.path, name), partition.registration.to_json(), plan);
  }
  put_document(node_paths::table(table.path), table.registration.to_json(), plan);
  announce(state, std::move(news), plan);
  plan.changes.emplace_back(PutTable{std::move(table)});
}

Status check_attachment(const State& state, const AttachTable& event) {
  const TableState& table = event.table;
  STROM_TRY(table.path.validate());
  STROM_TRY(model::make_table_info(table.path, table.registration, {table.schema_id, table.schema}));
  if (!state.databases.contains(table.path.database))
    return make_error(ErrorCode::kDatabaseNotExist, "database {} does not exist", table.path.database);
  STROM_TRY(check_names_are_free(state, table));
  bool reserved = state.garbage.contains(event.garbage) && table.id().value < state.next_table_id &&
                  state.find_table(table.id()) == nullptr && !state.dropped.contains(table.id());
  for (const auto& [name, partition] : table.partitions) {
    const PartitionId id = partition.registration.partition_id;
    reserved = reserved && id.value < state.next_partition_id && !state.partition_names.contains(id);
  }
  if (reserved) return {};
  return make_error(ErrorCode::kInvalidTable, "the IDs of table {} are not reserved; restore it again",
                    table.path);
}

}  // namespace

Result<TableState> undropped_table(const State& state, const Settings& settings, const DroppedState& dropped,
                                   uint64_t random) {
  TableState table = dropped.table;
  const bool diskless = is_diskless(table);
  const bool trusted = !dropped.entry.incomplete &&
                       dropped.entry.coordinator_epoch >= state.keeping_since.value_or(state.epoch);
  std::set<TableBucket> stranded;
  each_bucket_of(table, [&](const TableBucket& name, BucketState& bucket) {
    if (diskless || !is_stranded(state, bucket)) return;
    stranded.insert(name);
    std::erase_if(bucket.replicas, [&](ServerId server) { return is_decommissioned(state, server); });
  });
  STROM_TRY(place_table(state, settings, table, random));
  each_bucket_of(table, [&](const TableBucket& name, BucketState& bucket) {
    const bool awaited_election = awaits_restore_election(bucket.leadership);
    depose_leader(bucket.leadership, state.epoch);
    if (diskless) {
      const std::vector<model::WalSpan>& spans = bucket.leadership.wal.spans;
      close_tail(bucket, spans.empty() ? "" : std::string(spans.back().stream));
      if (!trusted) bucket.leadership.loss_epoch = bucket.leadership.leader_epoch;
    } else if (!trusted || awaited_election || stranded.contains(name)) {
      distrust_replicas(bucket);
    } else {
      drop_unclean_replicas(state, dropped.entry, bucket);
    }
  });
  return with_leaders(state, settings, table);
}

void store_buckets(const State& state, const TableState& table, const PartitionState* partition,
                   Announcement& news, Plan& plan) {
  const Buckets& buckets = partition != nullptr ? partition->buckets : table.buckets;
  PhysicalTablePath path{table.path, std::nullopt};
  std::optional<PartitionId> partition_id;
  if (partition == nullptr) {
    put_document(node_paths::table_assignment(table.id()),
                 model::TableAssignment{assignments_of(buckets)}.to_json(), plan);
  } else {
    path.partition = partition->name;
    partition_id = partition->registration.partition_id;
    put_document(node_paths::partition_assignment(*partition_id),
                 model::PartitionAssignment{table.id(), assignments_of(buckets)}.to_json(), plan);
    news.update.partitions.push_back({table.id(), partition->name, *partition_id});
  }
  for (const auto& [id, bucket] : buckets) {
    const TableBucket name{table.id(), partition_id, id};
    put_document(node_paths::leader_and_isr(name), bucket.leadership.to_json(), plan);
    news.leaders.push_back({path, name, bucket.replicas, bucket.leadership});
    for (const ServerId server : bucket.leadership.strays) {
      if (state.servers.contains(server) && !awaits_recovery(table, bucket.leadership))
        news.strays[server].push_back(
            {name, true, bucket.leadership.leader_epoch, false, bucket.leadership.loss_epoch});
    }
  }
}

void announce(const State& state, Announcement news, Plan& plan) {
  tell_leaders(state, std::move(news.leaders), std::move(news.update), plan);
  for (auto& [server, stops] : news.strays) plan.sends.emplace_back(StopReplicas{server, std::move(stops)});
}

std::optional<std::string> undrop_risk(const State& state, const DroppedState& dropped) {
  if (dropped.entry.coordinator_epoch < state.keeping_since.value_or(state.epoch))
    return "a restore or an older release has run since its drop, and may have deleted replicas";
  if (dropped.entry.incomplete && !is_diskless(dropped.table))
    return "transactions may have been open at the drop, which the undrop aborts in this topic";
  if (dropped.entry.incomplete && dropped.table.registration.properties.contains(model::kKafkaTopicKey))
    return "its newest rows were not uploaded before the drop, or transactions were open";
  if (dropped.entry.incomplete) return "its newest rows were not uploaded before the drop";
  std::optional<std::string> risk;
  if (is_diskless(dropped.table)) return risk;
  each_bucket_of(dropped.table, [&](const TableBucket& name, const BucketState& bucket) {
    if (is_stranded(state, bucket))
      risk = fmt::format("the in-sync replicas of bucket {} were on decommissioned servers", name);
  });
  return risk;
}

Plan plan_undrop_table(const State& state, const Settings& settings, const UndropTable& event,
                       const Input& input) {
  const auto found = state.dropped.find(event.table);
  if (found == state.dropped.end() || !found->second.can_undrop()) {
    return refuse_attachment(make_error(
        ErrorCode::kTableNotExist, "the data of the dropped table with ID {} has been deleted", event.table));
  }
  const DroppedState& dropped = found->second;
  const TablePath& path = dropped.entry.path;
  // Once the other table is dropped, it is the latest of that name.
  if (state.find_table(path) != nullptr) {
    return refuse_attachment(make_error(
        ErrorCode::kTableAlreadyExist,
        "table {0} already exists; drop it, and run `strom table undrop {0} --id {1}`", path, event.table));
  }
  if (const Status free = check_names_are_free(state, dropped.table); !free.ok())
    return refuse_attachment(free.error());
  const auto risk = undrop_risk(state, dropped);
  if (risk && !event.accept_loss) {
    return refuse_attachment(make_error(ErrorCode::kIneligibleReplica,
                                        "table {0} may lack acknowledged rows, because {1}; to undrop it "
                                        "anyway, run `strom table undrop {0} --id {2} --accept-loss`",
                                        path, *risk, event.table));
  }
  auto table = undropped_table(state, settings, dropped, input.random);
  if (!table.ok()) return refuse_attachment(table.error());
  Plan plan;
  if (!state.databases.contains(path.database)) {
    put_document(node_paths::database(path.database), dropped.database.to_json(), plan);
    plan.changes.emplace_back(PutDatabase{path.database, dropped.database});
  }
  // A query may precede the check for a damaged copy, so the table counts as salvaged.
  const bool is_unchecked = awaits_salvage_check(dropped.table);
  if ((risk || is_unchecked) && table->lake) {
    if (risk) table->lake = lake_node_after_loss(*table);
    if (is_unchecked) table->lake = after_salvage_check(*table->lake, true);
  }
  // A switch does not wait for the lake catalog.
  if (dropped.entry.is_next && (is_lake_table(*table) || table->lake) &&
      movable_format(table->registration.properties)) {
    if (!table->lake) table->lake.emplace();
    table->lake->awaits_name = true;
  }
  if (table->lake && (risk || is_unchecked || table->lake != dropped.table.lake))
    put_document(node_paths::lake_table(event.table), table->lake->to_json(), plan);
  for (const auto& [name, data] : event.nodes) put_document(node_paths::table(path) + name, data, plan);
  publish_table(state, *std::move(table), plan);
  for (const auto& [replica, failure] : state.failures) {
    if (replica.second.table == event.table) plan.changes.emplace_back(EraseFailure{replica});
  }
  // The entry of an existing table counts for nothing.
  plan.removals.push_back(Operation::remove_tree(node_paths::dropped_entry(event.table)));
  plan.changes.emplace_back(EraseDropped{event.table});
  return plan;
}

Plan plan_attach_table(const State& state, const Settings& settings, const AttachTable& event,
                       const Input& input) {
  TableState table = event.table;
  Status valid = check_attachment(state, event);
  if (valid.ok()) valid = place_table(state, settings, table, input.random);
  if (!valid.ok()) return refuse_attachment(valid.error());
  Plan plan;
  for (const auto& [path, data] : event.nodes) put_document(path, data, plan);
  if (table.lake) {
    table.lake = after_salvage_check(*table.lake, awaits_salvage_check(event.table));
    put_document(node_paths::lake_table(table.id()), table.lake->to_json(), plan);
  }
  each_bucket_of(table, [&](const TableBucket& name, BucketState& bucket) {
    depose_leader(bucket.leadership, state.epoch);
    bucket.leadership.strays.clear();
    distrust_replicas(bucket);
    if (is_diskless(table)) {
      bucket.leadership.unclean.clear();
      bucket.leadership.wal.home = model::kNoServer;
      close_tail(bucket, "");
    }
    if (bucket.remote_log) put_document(node_paths::remote_logs(name), bucket.remote_log->to_json(), plan);
    for (const model::KvSnapshotNode& snapshot : bucket.snapshots)
      put_document(node_paths::snapshot(name, snapshot.id), snapshot.to_json(), plan);
  });
  publish_table(state, with_leaders(state, settings, table), plan);
  // If the two fall into different commits, a crash leaks the files instead of deleting those of a table.
  plan.writes.insert(plan.writes.end() - 1, Operation::remove_tree(node_paths::garbage(event.garbage)));
  plan.changes.emplace_back(EraseGarbage{event.garbage});
  return plan;
}

}  // namespace strom::coordinator
