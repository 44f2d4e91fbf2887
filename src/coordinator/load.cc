#include "coordinator/load.h"

#include <algorithm>

#include "base/logging.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/numbers_files.h"
#include "coordinator/read_nodes.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;
using metastore::Metastore;
namespace node_paths = model::node_paths;

namespace {

Task<Result<int64_t>> read_counter(Metastore& store, std::string path) {
  auto text = STROM_CO_TRY(co_await read_node(store, std::move(path)));
  if (text.empty()) co_return int64_t{0};
  co_return model::decode_counter(as_bytes(text));
}

Deletion deletion_of(TableId table, std::optional<PartitionId> partition,
                     const model::BucketAssignments& buckets) {
  Deletion deletion{table, partition, {}};
  for (const auto& [id, replicas] : buckets) {
    for (ServerId replica : replicas) deletion.remaining.insert({TableBucket{table, partition, id}, replica});
  }
  return deletion;
}

// Assignments of tables that are gone.
Task<Status> load_table_deletions(Metastore& store, async::EventLoop& loop, State& state) {
  std::vector<TableId> gone;
  std::vector<std::string> paths;
  for (int64_t number :
       STROM_CO_TRY(co_await numbered_children(store, std::string(node_paths::kTableAssignments)))) {
    if (state.find_table(TableId(number)) != nullptr || is_kept(state, TableId(number))) continue;
    gone.emplace_back(number);
    paths.push_back(node_paths::table_assignment(TableId(number)));
  }
  const auto texts = STROM_CO_TRY(co_await read_nodes(store, loop, std::move(paths)));
  for (size_t i = 0; i < gone.size(); ++i) {
    if (texts[i].empty()) continue;
    auto assignment = STROM_CO_TRY(model::TableAssignment::parse_json(texts[i]));
    apply(state, PutDeletion{deletion_of(gone[i], std::nullopt, assignment.buckets)});
  }
  co_return Status();
}

Task<Status> load_partition_deletions(Metastore& store, async::EventLoop& loop, State& state) {
  std::set<PartitionId> kept;
  for (const auto& [id, dropped] : state.dropped) {
    for (const auto& [name, partition] : dropped.table.partitions)
      kept.insert(partition.registration.partition_id);
  }
  for (const auto& [id, replacement] : state.replacements) {
    for (const auto& [name, partition] : replacement.partitions)
      kept.insert(partition.registration.partition_id);
  }
  std::vector<PartitionId> gone;
  std::vector<std::string> paths;
  for (int64_t number :
       STROM_CO_TRY(co_await numbered_children(store, std::string(node_paths::kPartitionAssignments)))) {
    if (state.partition_names.contains(PartitionId(number)) || kept.contains(PartitionId(number))) continue;
    gone.emplace_back(number);
    paths.push_back(node_paths::partition_assignment(PartitionId(number)));
  }
  const auto texts = STROM_CO_TRY(co_await read_nodes(store, loop, std::move(paths)));
  for (size_t i = 0; i < gone.size(); ++i) {
    if (texts[i].empty()) continue;
    auto assignment = STROM_CO_TRY(model::PartitionAssignment::parse_json(texts[i]));
    apply(state, PutDeletion{deletion_of(assignment.table_id, gone[i], assignment.buckets)});
  }
  co_return Status();
}

Task<Result<LeaseState>> load_lease(Metastore& store, fs::FileSystem& files, async::EventLoop& loop,
                                    std::string id) {
  auto text = STROM_CO_TRY(co_await read_node(store, node_paths::kv_snapshot_lease(id)));
  LeaseState lease{STROM_CO_TRY(model::NumbersNode::parse_json(model::NumbersKind::kLease, text)), {}, {}};
  for (const auto& [table, file] : lease.node.files) {
    auto numbers = co_await read_numbers(files, loop, model::NumbersKind::kLease, file);
    if (numbers.ok()) {
      lease.snapshots.merge(*numbers);
      continue;
    }
    log_warn("coordinator",
             "failed to read a lease, retaining all snapshots of the table until it expires lease={} "
             "table={} reason={}",
             id, table, numbers.error().message);
    lease.unread.insert(table);
  }
  co_return lease;
}

// What clients left, and what is still to be deleted.
Task<Status> load_remote(Metastore& store, fs::FileSystem& files, async::EventLoop& loop, State& state) {
  auto leases = STROM_CO_TRY(co_await store.children(std::string(node_paths::kKvSnapshotLeases)));
  for (const std::string& id : leases) {
    state.leases[id] = STROM_CO_TRY(co_await load_lease(store, files, loop, id));
  }
  auto producers = STROM_CO_TRY(co_await store.children(std::string(node_paths::kProducers)));
  for (const std::string& id : producers) {
    auto text = STROM_CO_TRY(co_await read_node(store, node_paths::producer(id)));
    state.producers[id] = STROM_CO_TRY(model::NumbersNode::parse_json(model::NumbersKind::kProducer, text));
  }
  const auto garbage = STROM_CO_TRY(co_await store.children(std::string(node_paths::kGarbage)));
  std::vector<std::string> paths;
  for (const std::string& name : garbage) paths.push_back(node_paths::garbage(name));
  const auto texts = STROM_CO_TRY(co_await read_nodes(store, loop, std::move(paths)));
  for (size_t i = 0; i < garbage.size(); ++i)
    state.garbage[garbage[i]] = STROM_CO_TRY(model::parse_garbage(texts[i]));
  co_return Status();
}

// A corrupt view keeps its name, so that it can be dropped or replaced.
Task<Status> load_views(Metastore& store, async::EventLoop& loop, State& state) {
  std::vector<std::string> databases;
  for (const auto& [name, database] : state.databases) databases.push_back(name);
  auto listed = co_await async::for_each(loop, databases, kNodesAtOnce, [&store](const std::string& name) {
    return store.children(node_paths::views(name));
  });
  std::vector<TablePath> views;
  std::vector<std::string> paths;
  for (size_t i = 0; i < databases.size(); ++i) {
    for (std::string& name : STROM_CO_TRY(std::move(listed[i]))) {
      views.push_back({databases[i], std::move(name)});
      paths.push_back(node_paths::view(views.back()));
    }
  }
  const auto texts = STROM_CO_TRY(co_await read_nodes(store, loop, std::move(paths)));
  for (size_t i = 0; i < views.size(); ++i) {
    auto view = model::StoredView::parse_json(texts[i]);
    if (!view.ok()) log_warn("coordinator", "corrupt view view={} reason={}", views[i], view.error().message);
    state.views[views[i]] = {view.ok() ? *std::move(view) : model::StoredView(), texts[i].size()};
  }
  co_return Status();
}

}  // namespace

Task<Result<std::vector<model::KvSnapshotNode>>> read_kv_snapshots(Metastore& store, TableBucket bucket) {
  auto ids = STROM_CO_TRY(co_await numbered_children(store, node_paths::snapshots(bucket)));
  std::ranges::sort(ids, std::greater());
  std::vector<model::KvSnapshotNode> snapshots;
  for (int64_t id : ids) {
    auto text = STROM_CO_TRY(co_await read_node(store, node_paths::snapshot(bucket, id)));
    if (!text.empty()) snapshots.push_back(STROM_CO_TRY(model::KvSnapshotNode::parse_json(text)));
  }
  co_return snapshots;
}

Task<Result<State>> load_state(Metastore& store, fs::FileSystem& files, async::EventLoop& loop) {
  State state;
  state.next_table_id = STROM_CO_TRY(co_await read_counter(store, std::string(node_paths::kTableIdCounter)));
  state.next_partition_id =
      STROM_CO_TRY(co_await read_counter(store, std::string(node_paths::kPartitionIdCounter)));
  STROM_CO_TRY(co_await load_tables(store, loop, state));
  STROM_CO_TRY(co_await load_views(store, loop, state));
  STROM_CO_TRY(co_await load_dropped_tables(store, loop, state));
  const int64_t next =
      STROM_CO_TRY(co_await read_counter(store, std::string(node_paths::kReplacementCounter)));
  state.next_replacement_id = std::max(next, state.next_replacement_id);
  STROM_CO_TRY(co_await load_replacements(store, loop, state));
  STROM_CO_TRY(co_await load_table_deletions(store, loop, state));
  STROM_CO_TRY(co_await load_partition_deletions(store, loop, state));
  STROM_CO_TRY(co_await load_remote(store, files, loop, state));
  auto known = STROM_CO_TRY(co_await read_node(store, std::string(node_paths::kKnownServers)));
  if (!known.empty()) state.known_servers = STROM_CO_TRY(model::KnownServers::parse_json(known));
  auto rebalance = STROM_CO_TRY(co_await read_node(store, std::string(node_paths::kRebalance)));
  if (!rebalance.empty()) apply(state, PutRebalance{STROM_CO_TRY(model::Rebalance::parse_json(rebalance))});
  auto tags = STROM_CO_TRY(co_await read_node(store, std::string(node_paths::kServerTags)));
  if (!tags.empty()) state.server_tags = STROM_CO_TRY(model::ServerTags::parse_json(tags));
  auto config = STROM_CO_TRY(co_await read_node(store, std::string(node_paths::kDynamicConfig)));
  if (!config.empty()) state.config = STROM_CO_TRY(model::DynamicConfig::parse_json(config));
  co_return state;
}

}  // namespace strom::coordinator
