// A drop that keeps the table's data, and the end of such an entry.
#include <algorithm>

#include "base/contains.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/lake/rules.h"
#include "coordinator/wal/rules.h"
#include "model/node_paths.h"
#include "model/topic_options.h"
#include "model/transaction_table.h"

namespace strom::coordinator {

using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

void add_closing_stop(const TableBucket& name, const BucketState& bucket, ServerId server,
                      std::vector<ReplicaStop>& stops) {
  if (contains(bucket.replicas, server) || contains(bucket.leadership.strays, server))
    stops.push_back({.bucket = name, .leader_epoch = bucket.leadership.leader_epoch, .is_dropped = true});
}

bool may_have_transactions(const State& state, const TableState& table) {
  return table.registration.properties.contains(model::kKafkaTopicKey) &&
         state.find_table(model::transaction_table_path()) != nullptr;
}

// An empty entry is none, so its other nodes can go in several steps.
void forget_entry(const State& state, const model::DroppedTable& entry, Plan& plan) {
  const TableId id = entry.id;
  // A purge must still find the tables that this one has replaced.
  for (const DroppedState* earlier : dropped_named(state, entry.path)) {
    if (!entry.replaced || !earlier->entry.replaced || earlier->entry.replaced->successor != id) continue;
    DroppedState linked = *earlier;
    linked.entry.replaced->successor = entry.replaced->successor;
    put_entry(std::move(linked), plan);
  }
  plan.writes.push_back(Operation::put(node_paths::dropped_entry(id), {}));
  plan.removals.push_back(Operation::remove_tree(node_paths::dropped_entry(id)));
  plan.changes.emplace_back(EraseDropped{id});
}

// One commit ends the entry and creates its garbage node, as a drop without an entry does.
void expire_entry(const State& state, const Settings& settings, DroppedState dropped, Plan& plan) {
  TableState& table = dropped.table;
  const TableId id = table.id();
  // A restore or an older release may have removed assignments, and nobody would end their deletions.
  const auto remove_replicas = [&](std::optional<PartitionId> partition, const Buckets& buckets) {
    if (!buckets.empty()) begin_deletion(state, id, partition, buckets, plan);
  };
  remove_replicas(std::nullopt, table.buckets);
  for (const auto& [name, partition] : table.partitions)
    remove_replicas(partition.registration.partition_id, partition.buckets);
  add_snapshots_to_garbage(settings, table, nullptr, plan);
  if (table.lake && table.is_partitioned())
    plan.writes.push_back(Operation::remove_tree(node_paths::table_assignment(id)));
  if (!dropped.entry.has_lake) return forget_entry(state, dropped.entry, plan);
  dropped.entry.expired = true;
  dropped.is_lost = false;
  table.buckets.clear();
  table.partitions.clear();
  table.lake.reset();
  plan.removals.push_back(Operation::remove_tree(node_paths::dropped_table(id) + "/partitions"));
  put_entry(std::move(dropped), plan);
}

}  // namespace

bool is_sealed_for_drop(const TableState& table, const PartitionSeal& seal, Timestamp now) {
  bool sealed = true;
  each_bucket_of(table, [&](const TableBucket& name, const BucketState& bucket) {
    const auto found = seal.leaders.find(name);
    sealed = sealed && found != seal.leaders.end() && found->second == bucket.leadership.leader_epoch &&
             now < seal.valid_until;
  });
  return sealed;
}

bool needs_drop_seal(const State& state, const TableState& table) {
  return is_diskless(table) || may_have_transactions(state, table);
}

std::vector<ReplicaStop> closing_stops(const TableState& table, ServerId server) {
  std::vector<ReplicaStop> stops;
  each_bucket_of(table, [&](const TableBucket& name, const BucketState& bucket) {
    add_closing_stop(name, bucket, server, stops);
  });
  return stops;
}

std::vector<ReplicaStop> closing_stops(const PartitionState& partition, ServerId server) {
  const model::PartitionRegistration& ids = partition.registration;
  std::vector<ReplicaStop> stops;
  for (const auto& [id, bucket] : partition.buckets)
    add_closing_stop({ids.table_id, ids.partition_id, id}, bucket, server, stops);
  return stops;
}

bool is_kept(const State& state, TableId id) {
  const auto found = state.dropped.find(id);
  return found != state.dropped.end() && !found->second.entry.expired;
}

std::vector<const DroppedState*> dropped_named(const State& state, const TablePath& path) {
  std::vector<const DroppedState*> found;
  for (const auto& [id, dropped] : state.dropped) {
    if (dropped.entry.path == path) found.push_back(&dropped);
  }
  std::ranges::sort(found, std::greater(),
                    [](const DroppedState* one) { return std::pair(one->entry.dropped, one->entry.id); });
  return found;
}

Result<DroppedState> entry_of(const State& state, const TableState& table, const KeepDropped& keep,
                              Timestamp now) {
  DroppedState dropped{
      {.id = table.id(),
       .path = table.path,
       .dropped = keep.dropped,
       .expires = keep.expires,
       .protected_until = keep.protected_until,
       .incomplete = needs_drop_seal(state, table) && !is_sealed_for_drop(table, keep.seal, now),
       .has_lake = is_lake_table(table) || table.lake.has_value(),
       .shares_lake = table.lake && table.lake->is_shared,
       .local_bytes = keep.local_bytes,
       .remote_bytes = keep.remote_bytes,
       .coordinator_epoch = state.epoch,
       .incarnations = state.known_servers.incarnations},
      table,
      state.databases.at(table.path.database)};
  if (dropped.entry.incomplete && keep.protected_until != model::kNoTimestamp) {
    return make_error(
        ErrorCode::kRequestTimeOut,
        "timed out {} {}, so its drop could not be undone; check `strom cluster health` and retry",
        may_have_transactions(state, table) ? "waiting for the transactions and newest rows of table"
                                            : "uploading the newest rows of diskless table",
        model::public_path(table.path));
  }
  return dropped;
}

void begin_keeping_tables(const State& state, Plan& plan) {
  const model::KeepingEpochs epochs{state.keeping_since.value_or(state.epoch), state.epoch};
  plan.writes.push_back(Operation::put(std::string(node_paths::kDroppedTables), to_buffer(epochs.to_json())));
}

void copy_table_nodes(const DroppedState& dropped, const NodeData& nodes, Plan& plan) {
  const TableState& table = dropped.table;
  const std::string root = node_paths::dropped_table(table.id());
  plan.writes.push_back(
      Operation::put(node_paths::dropped_database(table.id()), to_buffer(dropped.database.to_json())));
  plan.writes.push_back(Operation::put(root, to_buffer(table.registration.to_json())));
  for (const auto& [name, data] : nodes) plan.writes.push_back(Operation::put(root + name, to_buffer(data)));
  for (const auto& [name, partition] : table.partitions) {
    plan.writes.push_back(Operation::put(fmt::format("{}/partitions/{}", root, name),
                                         to_buffer(partition.registration.to_json())));
  }
}

void put_entry(DroppedState dropped, Plan& plan) {
  plan.writes.push_back(
      Operation::put(node_paths::dropped_entry(dropped.entry.id), to_buffer(dropped.entry.to_json())));
  plan.changes.emplace_back(PutDropped{std::move(dropped)});
}

void keep_as(const State& state, const TableState& table, DroppedState dropped, Plan& plan) {
  announce_drop(state, table, plan);
  put_entry(std::move(dropped), plan);
  plan.writes.push_back(Operation::put(node_paths::table(table.path), {}));
  plan.removals.push_back(Operation::remove_tree(node_paths::table(table.path)));
  for (const auto& [server, registration] : state.servers) {
    if (auto stops = closing_stops(table, server); !stops.empty())
      plan.sends.emplace_back(StopReplicas{server, std::move(stops)});
  }
}

Status keep_table(const State& state, const TableState& table, const KeepDropped& keep, Timestamp now,
                  Plan& plan) {
  DroppedState dropped = STROM_TRY(entry_of(state, table, keep, now));
  plan.in_parts = true;
  begin_keeping_tables(state, plan);
  copy_table_nodes(dropped, keep.nodes, plan);
  keep_as(state, table, std::move(dropped), plan);
  return {};
}

Plan plan_change_dropped(const State& state, const Settings& settings, const ChangeDropped& event,
                         Timestamp now) {
  using enum ChangeDropped::Kind;
  Plan plan;
  const auto found = state.dropped.find(event.table);
  if (found == state.dropped.end() || (event.kind == kProtect && found->second.entry.expired)) {
    plan.reply = make_error(ErrorCode::kTableNotExist,
                            "the dropped table with ID {} was deleted or undropped", event.table);
    return plan;
  }
  const model::DroppedTable& entry = found->second.entry;
  if (event.kind == kProtect) {
    DroppedState next = found->second;
    next.entry.protected_until = event.until;
    put_entry(std::move(next), plan);
  } else if (event.kind == kForget) {
    if (entry.expired) forget_entry(state, entry, plan);
  } else if (event.kind == kDeleteData) {
    DroppedState purged = found->second;
    if (entry.replaced) purged.entry.expires = purged.entry.protected_until = std::min(now, entry.expires);
    if (!entry.expired) expire_entry(state, settings, purged, plan);
    if (entry.expired && entry.replaced) put_entry(std::move(purged), plan);
  } else if (!entry.expired && now >= (event.kind == kExpire ? entry.deadline() : entry.protected_until)) {
    expire_entry(state, settings, found->second, plan);
  }
  return plan;
}

}  // namespace strom::coordinator
