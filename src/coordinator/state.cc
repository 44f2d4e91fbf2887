#include "coordinator/state.h"

#include "coordinator/wal/rules.h"

namespace strom::coordinator {

const TableState* State::find_table(const TablePath& path) const {
  auto found = tables.find(path);
  return found == tables.end() ? nullptr : &found->second;
}

const TableState* State::find_table(TableId id) const {
  auto found = paths.find(id);
  return found == paths.end() ? nullptr : find_table(found->second);
}

std::optional<BucketPlace> State::find_bucket(const TableBucket& bucket) const {
  BucketPlace place{.table = find_table(bucket.table)};
  if (place.table == nullptr) return std::nullopt;
  const Buckets* buckets = &place.table->buckets;
  if (bucket.partition) {
    auto name = partition_names.find(*bucket.partition);
    if (name == partition_names.end()) return std::nullopt;
    auto partition = place.table->partitions.find(name->second);
    if (partition == place.table->partitions.end()) return std::nullopt;
    place.partition = &partition->second;
    buckets = &place.partition->buckets;
  }
  auto found = buckets->find(bucket.bucket);
  if (found == buckets->end()) return std::nullopt;
  place.bucket = &found->second;
  return place;
}

bool State::has_tables(const std::string& database) const {
  auto first = tables.lower_bound(TablePath{database, ""});
  while (first != tables.end() && model::successor_number(first->first.table)) ++first;
  return first != tables.end() && first->first.database == database;
}

std::map<ServerId, model::TabletServerRegistration> State::reachable_servers() const {
  auto reachable = servers;
  std::erase_if(reachable, [this](const auto& entry) { return is_cut_off(entry.first); });
  return reachable;
}

bool State::serves(ServerId server, const TableBucket& bucket) const {
  if (!servers.contains(server)) return false;
  const auto failure = failures.find({server, bucket});
  return failure == failures.end() || failure->second.asked;
}

bool State::is_usable(ServerId server, const TableBucket& bucket) const {
  return serves(server, bucket) && !stopping.contains(server) && !crashed.contains(server);
}

bool State::is_stalled(ServerId server, const TableState& table) const {
  const auto stall = stalls.find(server);
  return stall != stalls.end() && (stall->second.covers_replicated_tables() || is_diskless(table));
}

bool State::is_sound(ServerId server, const TableBucket& bucket) const {
  const TableState* table = stalls.contains(server) ? find_table(bucket.table) : nullptr;
  return is_usable(server, bucket) && (table == nullptr || !is_stalled(server, *table));
}

bool State::is_incomplete(ServerId server, const TableBucket& bucket) const {
  const auto failure = failures.find({server, bucket});
  return failure != failures.end() && failure->second.incomplete;
}

bool was_neglected(const State& state, const model::Replacement& record) {
  return record.coordinator_epoch < state.replacing_since.value_or(state.epoch);
}

std::set<PartitionId> partitions_kept_in_lake(const State& state, TableId table) {
  std::set<PartitionId> kept;
  for (const auto& [id, replacement] : state.replacements) {
    const model::Replacement& record = replacement.record;
    if (record.table != table || !record.lake_conflict.empty() || was_neglected(state, record)) continue;
    for (const auto& [name, partition] : replacement.partitions)
      kept.insert(partition.registration.partition_id);
  }
  return kept;
}

namespace {

struct Apply {
  State& state;

  void operator()(const PutDatabase& change) const { state.databases[change.name] = change.registration; }
  void operator()(const EraseDatabase& change) const {
    state.databases.erase(change.name);
    std::erase_if(state.views, [&](const auto& view) { return view.first.database == change.name; });
  }
  void operator()(const PutView& change) const { state.views[change.path] = change.view; }
  void operator()(const EraseView& change) const { state.views.erase(change.path); }
  BucketState& bucket(const TablePath& path, const std::string& partition_name, BucketId id) const {
    TableState& table = state.tables.at(path);
    return (partition_name.empty() ? table.buckets : table.partitions.at(partition_name).buckets).at(id);
  }
  void note(const PartitionState& partition) const {
    state.partition_names[partition.registration.partition_id] = partition.name;
  }
  void forget(const PartitionState& partition) const {
    state.partition_names.erase(partition.registration.partition_id);
  }

  void operator()(const PutTable& change) const {
    state.paths[change.table.id()] = change.table.path;
    for (const auto& [name, partition] : change.table.partitions) note(partition);
    state.tables[change.table.path] = change.table;
  }
  void operator()(const EraseTable& change) const {
    auto found = state.tables.find(change.path);
    if (found == state.tables.end()) return;
    state.paths.erase(found->second.id());
    for (const auto& [name, partition] : found->second.partitions) forget(partition);
    state.tables.erase(found);
  }
  void operator()(const PutPartition& change) const {
    note(change.partition);
    state.tables.at(change.path).partitions[change.partition.name] = change.partition;
  }
  void operator()(const ErasePartition& change) const {
    auto& partitions = state.tables.at(change.path).partitions;
    auto found = partitions.find(change.name);
    if (found == partitions.end()) return;
    forget(found->second);
    partitions.erase(found);
  }
  void operator()(const PutLeadership& change) const {
    bucket(change.path, change.partition_name, change.bucket).leadership = change.leadership;
  }
  void operator()(const PutReplicas& change) const {
    bucket(change.path, change.partition_name, change.bucket).replicas = change.replicas;
  }
  void operator()(const PutSnapshots& change) const {
    bucket(change.path, change.partition_name, change.bucket).snapshots = change.snapshots;
  }
  void operator()(const PutRemoteLog& change) const {
    bucket(change.path, change.partition_name, change.bucket).remote_log = change.node;
  }
  void operator()(const PutLakeTable& change) const { state.tables.at(change.path).lake = change.node; }
  void operator()(const PutLease& change) const { state.leases[change.id] = change.lease; }
  void operator()(const EraseLease& change) const { state.leases.erase(change.id); }
  void operator()(const PutProducer& change) const { state.producers[change.id] = change.node; }
  void operator()(const EraseProducer& change) const { state.producers.erase(change.id); }
  void operator()(const PutGarbage& change) const {
    state.garbage[model::garbage_name(change.garbage)] = change.garbage;
  }
  void operator()(const EraseGarbage& change) const { state.garbage.erase(change.name); }
  void forget_process(ServerId server) const {
    state.stopping.erase(server);
    state.crashed.erase(server);
    state.stalls.erase(server);
    std::erase_if(state.failures, [server](const auto& entry) { return entry.first.first == server; });
  }
  void operator()(const PutServer& change) const {
    forget_process(change.id);
    state.servers[change.id] = change.registration;
  }
  void operator()(const EraseServer& change) const {
    forget_process(change.id);
    state.servers.erase(change.id);
  }
  void operator()(const PutRebalance& change) const {
    if (!state.rebalance || state.rebalance->task.id != change.task.id) {
      state.rebalance.emplace();
      // What was finished under the last coordinator is found to be so again.
      const model::RebalanceStatus status =
          change.task.is_running() ? model::RebalanceStatus::kNotStarted : change.task.status;
      for (const auto& [bucket, move] : change.task.moves) state.rebalance->progress[bucket].status = status;
    }
    state.rebalance->task = change.task;
  }
  void operator()(const PutProgress& change) const {
    state.rebalance->progress[change.bucket] = change.progress;
  }
  void operator()(const PutServerTags& change) const { state.server_tags = change.tags; }
  void operator()(const PutStopping& change) const { state.stopping.insert(change.server); }
  void operator()(const PutCrashed& change) const {
    if (change.crashed) {
      state.crashed.insert(change.server);
    } else {
      state.crashed.erase(change.server);
    }
  }
  void operator()(const PutStalls& change) const { state.stalls = change.stalls; }
  void operator()(const PutFailure& change) const { state.failures[change.replica] = change.failure; }
  void operator()(const EraseFailure& change) const { state.failures.erase(change.replica); }
  void operator()(const PutKnownServers& change) const { state.known_servers = change.known; }
  void operator()(const PutDeletion& change) const {
    state.deletions[{change.deletion.table, change.deletion.partition}] = change.deletion;
  }
  void operator()(const EraseDeletion& change) const { state.deletions.erase(change.key); }
  void operator()(const PutDropped& change) const { state.dropped[change.dropped.entry.id] = change.dropped; }
  void operator()(const EraseDropped& change) const { state.dropped.erase(change.table); }
  void operator()(const PutReplacement& change) const {
    const ReplacementId id = change.replacement.record.id;
    state.replacements[id] = change.replacement;
    state.next_replacement_id = std::max(state.next_replacement_id, id.value + 1);
  }
  void operator()(const EraseReplacement& change) const { state.replacements.erase(change.id); }
  void operator()(const SetNextReplacement& change) const { state.next_replacement_id = change.id; }
  void operator()(const PutConfig& change) const { state.config = change.config; }
  void operator()(const PutRemoteDirCredits& change) const { state.remote_dir_credits = change.credits; }
  void operator()(const SetNextIds& change) const {
    state.next_table_id = change.next_table_id;
    state.next_partition_id = change.next_partition_id;
  }
};

}  // namespace

void apply(State& state, const Change& change) { std::visit(Apply{state}, change); }

}  // namespace strom::coordinator
