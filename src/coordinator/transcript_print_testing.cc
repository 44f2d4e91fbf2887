// How plans and states look in transcripts.
#include <fmt/ranges.h>

#include "coordinator/transcript_testing.h"

namespace strom::coordinator::testing {

namespace {

// What a node holds: numbers in full, documents as they are while they are short.
std::string print_data(const metastore::Operation& write) {
  if (write.path.ends_with("_seqid") || write.path.ends_with("_counter"))
    return fmt::to_string(model::decode_counter(write.data).value());
  constexpr size_t kShown = 80;
  const std::string_view text = as_text(write.data);
  if (text.size() <= kShown) return std::string(text);
  return fmt::format("{}... {} bytes", text.substr(0, kShown - 20), text.size());
}

std::string print_write(const metastore::Operation& write) {
  using Kind = metastore::Operation::Kind;
  switch (write.kind) {
    case Kind::kCreate:
      return fmt::format("create {} {}", write.path, print_data(write));
    case Kind::kSet:
      return fmt::format("set {} {}", write.path, print_data(write));
    case Kind::kPut:
      return fmt::format("put {} {}", write.path, print_data(write));
    case Kind::kDelete:
      return fmt::format("remove {}", write.path);
    case Kind::kDeleteTree:
      return fmt::format("remove-tree {}", write.path);
    case Kind::kCheck:
      return fmt::format("check {} version={}", write.path, write.version);
  }
  return "";
}

std::string print_servers(const std::vector<ServerId>& servers) {
  std::vector<int32_t> numbers;
  for (ServerId server : servers) numbers.push_back(server.value);
  return fmt::format("{}", fmt::join(numbers, ","));
}

std::string print_leadership(const LeaderAndIsr& leadership) {
  std::string text = fmt::format("leader={} epoch={} isr=[{}] bucket-epoch={} coordinator={}",
                                 leadership.leader, leadership.leader_epoch, print_servers(leadership.isr),
                                 leadership.bucket_epoch, leadership.coordinator_epoch);
  auto add = [&text](std::string_view name, const std::vector<ServerId>& servers) {
    if (!servers.empty()) text += fmt::format(" {}=[{}]", name, print_servers(servers));
  };
  add("standby", leadership.standby_replicas);
  add("eligible", leadership.eligible);
  add("unclean", leadership.unclean);
  add("strays", leadership.strays);
  if (leadership.loss_epoch.value >= 0) text += fmt::format(" loss={}", leadership.loss_epoch);
  const model::WalTail& tail = leadership.wal;
  if (tail.home != model::kNoServer) text += fmt::format(" home={}", tail.home);
  if (tail.consolidated.value > 0) text += fmt::format(" consolidated={}", tail.consolidated);
  for (const model::WalSpan& span : tail.spans) text += fmt::format(" span={}@{}", span.epoch, span.start);
  return text;
}

std::string print_deletion(const Deletion& deletion) {
  std::vector<std::string> remaining;
  for (const auto& [bucket, server] : deletion.remaining)
    remaining.push_back(fmt::format("{}@{}", bucket, server));
  return fmt::format("remaining=[{}]", fmt::join(remaining, " "));
}

std::string print_key(const DeletionKey& key) {
  return key.second ? fmt::format("{}/p{}", key.first, *key.second) : fmt::format("{}", key.first);
}

std::string print_table(const TableState& table) {
  std::vector<std::string> columns;
  for (const model::Column& column : table.schema.columns())
    columns.push_back(fmt::format("{}#{}", column.name, column.id));
  std::string text = fmt::format("{} id={} schema={} columns=[{}]", table.path, table.id(), table.schema_id,
                                 fmt::join(columns, ","));
  if (table.is_partitioned())
    text += fmt::format(" partitioned=[{}]", fmt::join(table.registration.partition_keys, ","));
  for (const auto& [key, value] : table.registration.properties) text += fmt::format(" {}={}", key, value);
  for (const auto& [key, value] : table.registration.custom_properties)
    text += fmt::format(" {}={}", key, value);
  return text;
}

std::string print_snapshots(const std::vector<model::KvSnapshotNode>& snapshots) {
  std::vector<std::string> texts;
  for (const auto& one : snapshots) texts.push_back(fmt::format("{}@{}", one.id, one.log_offset));
  return fmt::format("{}", fmt::join(texts, " "));
}

std::string print_lease(const std::string& id, const LeaseState& lease) {
  std::string text = fmt::format("lease {} expires={}", id, lease.node.expires);
  for (const auto& [bucket, snapshot] : lease.snapshots) text += fmt::format(" {}={}", bucket, snapshot);
  return text;
}

std::string print_known(const model::KnownServers& known) {
  std::string text = "known servers";
  for (const auto& [server, incarnation] : known.incarnations)
    text += fmt::format(" {}@{}", server, incarnation);
  return text;
}

std::string print_tags(const model::ServerTags& tags) {
  std::string text = "tags";
  for (const auto& [server, tag] : tags.tags) text += fmt::format(" {}={}", server, to_string(tag));
  return text;
}

std::string print_rebalance(const model::Rebalance& task) {
  return fmt::format("rebalance {} {}", task.id, to_string(task.status));
}

std::string print_failure(const Replica& replica, const Failure& failure) {
  return fmt::format("failed {}@{} times={} {}={}", replica.second, replica.first, failure.times,
                     failure.asked ? "asked-until" : "until", failure.until);
}

std::string print_dropped(const DroppedState& dropped) {
  const model::DroppedTable& entry = dropped.entry;
  return fmt::format("dropped {} deadline={}{}{}{}{}", print_table(dropped.table), entry.deadline(),
                     entry.expired ? " expired" : "", entry.incomplete ? " incomplete" : "",
                     entry.has_lake ? " lake" : "", dropped.is_lost ? " lost" : "");
}

std::string print_replacement(const ReplacementState& replacement) {
  const model::Replacement& record = replacement.record;
  std::string text = fmt::format("replacement {} {} {} deadline={}", record.id, to_string(record.kind),
                                 record.path, record.expires);
  if (record.undoes) text += fmt::format(" undoes={}", *record.undoes);
  for (const auto& [name, partition] : replacement.partitions)
    text += fmt::format(" keeps={}/p{}", name, partition.registration.partition_id);
  for (const std::string& name : record.added) text += " added=" + name;
  for (const auto& [key, value] : record.old_options) text += fmt::format(" old.{}={}", key, value);
  for (const std::string& key : record.new_options) text += " new=" + key;
  return text + (record.incomplete ? " incomplete" : "") +
         (record.lake_conflict.empty() ? "" : " lake-conflict");
}

struct PrintChange {
  std::string operator()(const PutReplacement& change) const {
    return "put " + print_replacement(change.replacement);
  }
  std::string operator()(const SetNextReplacement& change) const {
    return fmt::format("next replacement {}", change.id);
  }
  std::string operator()(const EraseReplacement& change) const {
    return fmt::format("erase replacement {}", change.id);
  }
  std::string operator()(const PutDropped& change) const { return "put " + print_dropped(change.dropped); }
  std::string operator()(const EraseDropped& change) const {
    return fmt::format("erase dropped {}", change.table);
  }
  std::string operator()(const PutDatabase& change) const { return "put database " + change.name; }
  std::string operator()(const EraseDatabase& change) const { return "erase database " + change.name; }
  std::string operator()(const PutView& change) const { return fmt::format("put view {}", change.path); }
  std::string operator()(const EraseView& change) const { return fmt::format("erase view {}", change.path); }
  std::string operator()(const PutTable& change) const { return "put table " + print_table(change.table); }
  std::string operator()(const EraseTable& change) const {
    return fmt::format("erase table {}", change.path);
  }
  std::string operator()(const PutPartition& change) const {
    return fmt::format("put partition {} {} id={}", change.path, change.partition.name,
                       change.partition.registration.partition_id);
  }
  std::string operator()(const ErasePartition& change) const {
    return fmt::format("erase partition {} {}", change.path, change.name);
  }
  std::string operator()(const PutLeadership& change) const {
    return fmt::format("put leadership {}{}{} bucket {} {}", change.path,
                       change.partition_name.empty() ? "" : " ", change.partition_name, change.bucket,
                       print_leadership(change.leadership));
  }
  std::string operator()(const PutReplicas& change) const {
    return fmt::format("put replicas {}{}{} bucket {} [{}]", change.path,
                       change.partition_name.empty() ? "" : " ", change.partition_name, change.bucket,
                       print_servers(change.replicas));
  }
  std::string operator()(const PutRebalance& change) const { return print_rebalance(change.task); }
  std::string operator()(const PutProgress& change) const {
    return fmt::format("move {} {} since={}", change.bucket, to_string(change.progress.status),
                       change.progress.since);
  }
  std::string operator()(const PutSnapshots& change) const {
    return fmt::format("put snapshots {}{}{} bucket {} [{}]", change.path,
                       change.partition_name.empty() ? "" : " ", change.partition_name, change.bucket,
                       print_snapshots(change.snapshots));
  }
  std::string operator()(const PutRemoteLog& change) const {
    return fmt::format("put remote log {}{}{} bucket {} end={}", change.path,
                       change.partition_name.empty() ? "" : " ", change.partition_name, change.bucket,
                       change.node.end);
  }
  std::string operator()(const PutLakeTable& change) const {
    return fmt::format("put lake table {} snapshots={}", change.path, change.node.snapshots.size());
  }
  std::string operator()(const PutLease& change) const { return print_lease(change.id, change.lease); }
  std::string operator()(const EraseLease& change) const { return "erase lease " + change.id; }
  std::string operator()(const PutProducer& change) const {
    return fmt::format("put producer {} expires={}", change.id, change.node.expires);
  }
  std::string operator()(const EraseProducer& change) const { return "erase producer " + change.id; }
  std::string operator()(const PutGarbage& change) const {
    return "put garbage " + model::garbage_name(change.garbage);
  }
  std::string operator()(const EraseGarbage& change) const { return "erase garbage " + change.name; }
  std::string operator()(const PutServer& change) const { return fmt::format("put server {}", change.id); }
  std::string operator()(const EraseServer& change) const {
    return fmt::format("erase server {}", change.id);
  }
  std::string operator()(const PutServerTags& change) const { return print_tags(change.tags); }
  std::string operator()(const PutStopping& change) const {
    return fmt::format("stopping server {}", change.server);
  }
  std::string operator()(const PutStalls& change) const {
    return fmt::format("{} stalled servers", change.stalls.size());
  }
  std::string operator()(const PutCrashed& change) const {
    return fmt::format("{} server {}", change.crashed ? "crashed" : "reachable", change.server);
  }
  std::string operator()(const PutFailure& change) const {
    return print_failure(change.replica, change.failure);
  }
  std::string operator()(const EraseFailure& change) const {
    return fmt::format("healed {}@{}", change.replica.second, change.replica.first);
  }
  std::string operator()(const PutKnownServers& change) const { return print_known(change.known); }
  std::string operator()(const PutDeletion& change) const {
    return fmt::format("put deletion {} {}", print_key({change.deletion.table, change.deletion.partition}),
                       print_deletion(change.deletion));
  }
  std::string operator()(const EraseDeletion& change) const {
    return fmt::format("erase deletion {}", print_key(change.key));
  }
  std::string operator()(const PutConfig& change) const { return "put config " + change.config.to_json(); }
  std::string operator()(const PutRemoteDirCredits& change) const {
    std::string text = "remote directories";
    for (const auto& [path, credit] : change.credits) text += fmt::format(" {}:{}", path, credit);
    return text;
  }
  std::string operator()(const SetNextIds& change) const {
    return fmt::format("next ids table={} partition={}", change.next_table_id, change.next_partition_id);
  }
};

struct PrintSend {
  std::string operator()(const NotifyLeaders& send) const {
    std::string text = fmt::format("send {} notify-leaders", send.server);
    for (const BucketLeadership& bucket : send.buckets) {
      text += fmt::format("\n  {} {} {} replicas=[{}]", bucket.bucket, bucket.path.to_string(),
                          print_leadership(bucket.leadership), print_servers(bucket.replicas));
    }
    return text;
  }
  std::string operator()(const UpdateMetadata& send) const {
    std::string text = fmt::format("send {} update-metadata", print_servers(send.servers));
    for (const auto& table : send.update.tables) {
      text += fmt::format("\n  table {} id={} schema={}", table.path, table.table_id, table.schema_id);
    }
    for (const auto& one : send.update.partitions)
      text += fmt::format("\n  partition {}/p{} {}", one.table, one.id, one.name);
    for (const auto& bucket : send.update.buckets) {
      text += fmt::format("\n  bucket {} leader={} epoch={}", bucket.bucket, bucket.leadership.leader,
                          bucket.leadership.leader_epoch);
      if (send.only_isr) text += fmt::format(" isr=[{}]", print_servers(bucket.leadership.isr));
    }
    for (const auto& [path, id] : send.update.dropped_tables)
      text += fmt::format("\n  dropped table {} id={}", path, id);
    for (const auto& one : send.update.dropped_partitions) {
      text += fmt::format("\n  dropped partition {}/p{} {}", one.table, one.id, one.name);
    }
    return text;
  }
  std::string operator()(const NotifySnapshot& send) const {
    return fmt::format("send {} snapshot {} log-from={}", send.server, send.bucket, send.min_retained);
  }
  std::string operator()(const StopReplicas& send) const {
    std::string text = fmt::format("send {} stop-replicas", send.server);
    for (const ReplicaStop& stop : send.replicas) {
      text += fmt::format("\n  {} epoch={}{}", stop.bucket, stop.leader_epoch,
                          !stop.delete_data ? ""
                          : stop.is_dropped ? " delete"
                                            : " delete-here");
    }
    return text;
  }
};

struct PrintAnswer {
  std::string operator()(std::monostate) const { return ""; }
  std::string operator()(const LakeDdl& ddl) const {
    return fmt::format("lake catalog first: {} {}\n", ddl.previous ? "alter" : "create", ddl.path);
  }
  std::string operator()(const StartRebalance::Answer& id) const { return "id " + id + "\n"; }
  std::string operator()(const StopServer::Answer& still_led) const {
    return fmt::format("still led [{}]\n", fmt::join(still_led, " "));
  }
  std::string operator()(const AdjustIsr::Answer& answers) const {
    std::string text;
    for (const model::IsrAnswer& answer : answers) {
      text +=
          fmt::format("answer {} {}", answer.bucket, answer.error ? error_name(answer.error->code) : "ok");
      if (answer.state) text += " " + print_leadership(*answer.state);
      text += "\n";
    }
    return text;
  }
};

void print_buckets(const Buckets& buckets, std::string_view indent, std::string& text) {
  for (const auto& [id, bucket] : buckets) {
    text += fmt::format("{}bucket {} {} replicas=[{}]", indent, id, print_leadership(bucket.leadership),
                        print_servers(bucket.replicas));
    if (!bucket.snapshots.empty()) text += fmt::format(" snapshots=[{}]", print_snapshots(bucket.snapshots));
    text += "\n";
  }
}

void print_all_buckets(const TableState& table, std::string& text) {
  print_buckets(table.buckets, "  ", text);
  for (const auto& [name, partition] : table.partitions) {
    text += fmt::format("  partition {} id={}\n", name, partition.registration.partition_id);
    print_buckets(partition.buckets, "    ", text);
  }
}

}  // namespace

std::string print(const Plan& plan) {
  std::string text(plan.reply.ok() ? "ok" : error_name(plan.reply.code()));
  text += "\n" + std::visit(PrintAnswer{}, plan.answer);
  for (const auto& write : plan.writes) text += "write " + print_write(write) + "\n";
  for (const auto& write : plan.removals) text += "then " + print_write(write) + "\n";
  for (const Change& change : plan.changes) text += std::visit(PrintChange{}, change) + "\n";
  for (const Send& send : plan.sends) text += std::visit(PrintSend{}, send) + "\n";
  return text;
}

std::string print(const State& state) {
  std::string text = fmt::format("epoch={} next-table={} next-partition={}\n", state.epoch,
                                 state.next_table_id, state.next_partition_id);
  for (const auto& [name, database] : state.databases) {
    text += fmt::format("database {} {}\n", name, database.to_json());
  }
  for (const auto& [path, table] : state.tables) {
    text += "table " + print_table(table) + "\n";
    print_all_buckets(table, text);
  }
  for (const auto& [id, dropped] : state.dropped) {
    text += print_dropped(dropped) + "\n";
    print_all_buckets(dropped.table, text);
  }
  for (const auto& [id, replacement] : state.replacements) {
    text += print_replacement(replacement) + "\n";
    for (const auto& [name, partition] : replacement.partitions) print_buckets(partition.buckets, "  ", text);
  }
  for (const auto& [id, server] : state.servers)
    text += fmt::format("server {} rack={}{}\n", id, server.rack.value_or("-"),
                        state.stopping.contains(id) ? " stopping" : "");
  if (state.rebalance) text += print_rebalance(state.rebalance->task) + "\n";
  if (!state.server_tags.tags.empty()) text += print_tags(state.server_tags) + "\n";
  for (const auto& [replica, failure] : state.failures) text += print_failure(replica, failure) + "\n";
  if (!state.known_servers.incarnations.empty()) text += print_known(state.known_servers) + "\n";
  for (const auto& [key, deletion] : state.deletions) {
    text += fmt::format("deletion {} {}\n", print_key(key), print_deletion(deletion));
  }
  for (const auto& [id, lease] : state.leases) text += print_lease(id, lease) + "\n";
  for (const auto& [id, node] : state.producers)
    text += fmt::format("producer {} expires={}\n", id, node.expires);
  for (const auto& [name, garbage] : state.garbage) text += fmt::format("garbage {}\n", name);
  if (!state.config.entries.empty()) text += "config " + state.config.to_json() + "\n";
  return text;
}

}  // namespace strom::coordinator::testing
