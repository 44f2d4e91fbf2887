// Databases, tables, partitions and buckets, as they are in the metadata store.
#include <algorithm>

#include "base/logging.h"
#include "coordinator/load.h"
#include "coordinator/read_nodes.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;
using metastore::Metastore;
namespace node_paths = model::node_paths;

namespace {

// Makes a task of each item, some at a time. The first error.
template <class Item, class F>
Task<Status> load_each(async::EventLoop& loop, std::vector<Item> items, F load) {
  for (Status& loaded : co_await async::for_each(loop, std::move(items), kNodesAtOnce, std::move(load)))
    STROM_CO_TRY(std::move(loaded));
  co_return Status();
}

Buckets assigned(const model::BucketAssignments& assignment) {
  Buckets buckets;
  for (const auto& [id, replicas] : assignment) buckets[id].replicas = replicas;
  return buckets;
}

// Who leads one bucket, and its snapshots if it may have any.
struct BucketToLoad {
  TableBucket name;
  bool has_snapshots;
  BucketState* bucket;
};

Task<Status> load_bucket(Metastore& store, BucketToLoad load) {
  auto text = STROM_CO_TRY(co_await read_node(store, node_paths::leader_and_isr(load.name)));
  if (!text.empty()) {
    load.bucket->leadership = STROM_CO_TRY(model::LeaderAndIsr::parse_json(text));
  } else {
    load.bucket->leadership.isr = load.bucket->replicas;  // never led: whoever is there first may
  }
  text = STROM_CO_TRY(co_await read_node(store, node_paths::remote_logs(load.name)));
  if (!text.empty()) load.bucket->remote_log = STROM_CO_TRY(model::RemoteLogNode::parse_json(text));
  if (!load.has_snapshots) co_return Status();
  load.bucket->snapshots = STROM_CO_TRY(co_await read_kv_snapshots(store, load.name));
  std::ranges::reverse(load.bucket->snapshots);
  co_return Status();
}

// `root` is the table's node, or its copy in the entry of a dropped table.
Task<Status> load_partition(Metastore& store, std::string root, PartitionState* partition) {
  auto text = STROM_CO_TRY(co_await read_node(store, fmt::format("{}/partitions/{}", root, partition->name)));
  partition->registration = STROM_CO_TRY(model::PartitionRegistration::parse_json(text));
  auto assignment = STROM_CO_TRY(
      co_await read_node(store, node_paths::partition_assignment(partition->registration.partition_id)));
  if (!assignment.empty())
    partition->buckets = assigned(STROM_CO_TRY(model::PartitionAssignment::parse_json(assignment)).buckets);
  co_return Status();
}

// A corrupt node stops only its table: tiering workers and union readers get the error when they read it.
Task<Result<std::optional<model::LakeTableNode>>> load_lake_node(Metastore& store, const TableState& table) {
  using Loaded = std::optional<model::LakeTableNode>;
  if (!table.registration.properties.contains(model::kLakeFormatKey)) co_return Loaded();
  const auto text = STROM_CO_TRY(co_await read_node(store, node_paths::lake_table(table.id())));
  if (text.empty()) co_return Loaded();
  auto node = model::LakeTableNode::parse_json(text);
  if (node.ok()) co_return Loaded(*std::move(node));
  log_warn("coordinator", "corrupt lake table node table={} reason={}", table.path, node.error().message);
  co_return Loaded(model::LakeTableNode());
}

// With the names of its partitions, or else its buckets and their replicas. Nothing when a create did not
// finish.
Task<Result<std::optional<TableState>>> load_table(Metastore& store, TablePath path, std::string root) {
  auto text = STROM_CO_TRY(co_await read_node(store, root));
  if (text.empty()) co_return std::optional<TableState>();
  TableState table{path, STROM_CO_TRY(model::TableRegistration::parse_json(text)), {}, {}, {}, {}};
  auto schemas = STROM_CO_TRY(co_await numbered_children(store, root + "/schemas"));
  if (schemas.empty())
    co_return make_error(ErrorCode::kUnknownServerError, "table {} has no schema node", path);
  table.schema_id = model::SchemaId(static_cast<int32_t>(*std::ranges::max_element(schemas)));
  auto schema = STROM_CO_TRY(co_await read_node(store, fmt::format("{}/schemas/{}", root, table.schema_id)));
  table.schema = STROM_CO_TRY(model::Schema::parse_json(schema));
  // What is decided later relies on properties that can be read.
  auto readable = model::make_table_info(path, table.registration, {table.schema_id, table.schema});
  if (!readable.ok()) {
    co_return make_error(ErrorCode::kUnknownServerError, "failed to read the metadata of table {}: {}", path,
                         readable.error().message);
  }
  table.lake = STROM_CO_TRY(co_await load_lake_node(store, table));
  if (table.is_partitioned()) {
    for (const std::string& name : STROM_CO_TRY(co_await store.children(root + "/partitions")))
      table.partitions[name].name = name;
    co_return std::optional(std::move(table));
  }
  auto assignment = STROM_CO_TRY(co_await read_node(store, node_paths::table_assignment(table.id())));
  if (!assignment.empty())
    table.buckets = assigned(STROM_CO_TRY(model::TableAssignment::parse_json(assignment)).buckets);
  co_return std::optional(std::move(table));
}

Task<Status> load_partitions(Metastore& store, async::EventLoop& loop, std::vector<TableState>& tables,
                             bool dropped) {
  using Partition = std::pair<std::string, PartitionState*>;
  std::vector<Partition> all;
  for (TableState& table : tables) {
    const std::string root = dropped ? node_paths::dropped_table(table.id()) : node_paths::table(table.path);
    for (auto& [name, partition] : table.partitions) all.emplace_back(root, &partition);
  }
  co_return co_await load_each(loop, std::move(all), [&store](Partition partition) {
    return load_partition(store, std::move(partition.first), partition.second);
  });
}

Task<Status> load_buckets(Metastore& store, async::EventLoop& loop, std::vector<TableState>& tables) {
  std::vector<BucketToLoad> all;
  for (TableState& table : tables) {
    const auto add = [&](std::optional<PartitionId> partition, Buckets& buckets) {
      for (auto& [id, bucket] : buckets)
        all.push_back({{table.id(), partition, id}, table.schema.has_primary_key(), &bucket});
    };
    add(std::nullopt, table.buckets);
    for (auto& [name, partition] : table.partitions)
      add(partition.registration.partition_id, partition.buckets);
  }
  co_return co_await load_each(loop, std::move(all),
                               [&store](BucketToLoad bucket) { return load_bucket(store, bucket); });
}

// Without its buckets. Returns nothing for what an interrupted drop, undrop or purge has left.
Task<Result<std::optional<DroppedState>>> load_entry(Metastore& store, const State& state, TableId id) {
  using Loaded = std::optional<DroppedState>;
  const auto text = STROM_CO_TRY(co_await read_node(store, node_paths::dropped_entry(id)));
  if (text.empty() || state.find_table(id) != nullptr) co_return Loaded();
  auto entry = STROM_CO_TRY(model::DroppedTable::parse_json(text));
  auto table = STROM_CO_TRY(co_await load_table(store, entry.path, node_paths::dropped_table(id)));
  if (!table || table->id() != id || entry.id != id)
    co_return make_error(ErrorCode::kUnknownServerError, "{} is corrupt", node_paths::dropped_entry(id));
  const auto database = STROM_CO_TRY(co_await read_node(store, node_paths::dropped_database(id)));
  if (entry.expired) {
    table->buckets.clear();
    table->partitions.clear();
    table->lake.reset();
  }
  auto registration = STROM_CO_TRY(model::DatabaseRegistration::parse_json(database));
  co_return Loaded(DroppedState{std::move(entry), *std::move(table), std::move(registration)});
}

bool lacks_assignment(const TableState& table) {
  if (!table.is_partitioned()) return table.buckets.empty();
  return std::ranges::any_of(table.partitions, [](const auto& one) { return one.second.buckets.empty(); });
}

// After an interrupted undo or a restore, a record may name a partition that its table has.
bool is_attached(const State& state, const PartitionState& partition) {
  const model::PartitionRegistration& ids = partition.registration;
  const auto dropped = state.dropped.find(ids.table_id);
  const TableState* table =
      dropped != state.dropped.end() ? &dropped->second.table : state.find_table(ids.table_id);
  return table != nullptr && table->partitions.contains(partition.name) &&
         table->partitions.at(partition.name).registration.partition_id == ids.partition_id;
}

Task<Status> load_replacement(Metastore& store, async::EventLoop& loop, State& state, ReplacementId id) {
  const std::string root = node_paths::replacement(id);
  const auto text = STROM_CO_TRY(co_await read_node(store, root));
  if (text.empty()) {
    state.abandoned_entries.push_back(root);
    co_return Status();
  }
  ReplacementState replacement{STROM_CO_TRY(model::Replacement::parse_json(text))};
  const model::Replacement& record = replacement.record;
  if (record.id != id) co_return make_error(ErrorCode::kUnknownServerError, "{} is corrupt", root);
  if (record.is_refill()) {
    const auto cut = STROM_CO_TRY(co_await read_node(store, node_paths::replacement_cut(id)));
    if (!cut.empty()) replacement.cut = STROM_CO_TRY(model::RefillCut::parse_json(record.table, cut));
  }
  std::vector<PartitionState*> partitions;
  for (const std::string& name : STROM_CO_TRY(co_await store.children(root + "/partitions"))) {
    partitions.push_back(&replacement.partitions[name]);
    partitions.back()->name = name;
  }
  const auto load = [&](PartitionState* partition) { return load_partition(store, root, partition); };
  STROM_CO_TRY(co_await load_each(loop, std::move(partitions), load));
  std::erase_if(replacement.partitions, [&](const auto& kept) {
    if (!is_attached(state, kept.second)) return false;
    state.abandoned_entries.push_back(node_paths::kept_partition(id, kept.first));
    return true;
  });
  std::vector<BucketToLoad> buckets;
  for (auto& [name, partition] : replacement.partitions) {
    for (auto& [number, bucket] : partition.buckets)
      buckets.push_back(
          {{record.table, partition.registration.partition_id, number}, record.has_primary_key, &bucket});
  }
  STROM_CO_TRY(co_await load_each(loop, std::move(buckets),
                                  [&store](BucketToLoad bucket) { return load_bucket(store, bucket); }));
  apply(state, PutReplacement{std::move(replacement)});
  co_return Status();
}

}  // namespace

Task<Status> load_replacements(Metastore& store, async::EventLoop& loop, State& state) {
  const std::string root(node_paths::kReplacements);
  const auto epochs = STROM_CO_TRY(co_await read_node(store, root));
  if (!epochs.empty()) state.replacing_since = STROM_CO_TRY(model::KeepingEpochs::parse_json(epochs)).first;
  auto ids = STROM_CO_TRY(co_await numbered_children(store, root));
  co_return co_await load_each(loop, std::move(ids), [&](int64_t id) {
    return load_replacement(store, loop, state, ReplacementId(id));
  });
}

Task<Status> load_tables(Metastore& store, async::EventLoop& loop, State& state) {
  std::vector<TablePath> paths;
  auto databases = STROM_CO_TRY(co_await store.children(std::string(node_paths::kDatabases)));
  for (const std::string& name : databases) {
    auto text = STROM_CO_TRY(co_await read_node(store, node_paths::database(name)));
    state.databases[name] = STROM_CO_TRY(model::DatabaseRegistration::parse_json(text));
    for (std::string& table : STROM_CO_TRY(co_await store.children(node_paths::tables(name))))
      paths.push_back({name, std::move(table)});
  }
  std::vector<TableState> tables;
  auto loaded = co_await async::for_each(loop, paths, kNodesAtOnce, [&store](const TablePath& path) {
    return load_table(store, path, node_paths::table(path));
  });
  for (size_t i = 0; i < loaded.size(); ++i) {
    auto table = STROM_CO_TRY(std::move(loaded[i]));
    if (table) {
      tables.push_back(*std::move(table));
    } else {
      state.abandoned_tables.push_back(paths[i]);
    }
  }
  STROM_CO_TRY(co_await load_partitions(store, loop, tables, false));
  STROM_CO_TRY(co_await load_buckets(store, loop, tables));
  for (TableState& table : tables) apply(state, PutTable{std::move(table)});
  co_return Status();
}

Task<Status> load_dropped_tables(Metastore& store, async::EventLoop& loop, State& state) {
  const std::string root(node_paths::kDroppedTables);
  const auto epochs = STROM_CO_TRY(co_await read_node(store, root));
  if (epochs.empty()) co_return Status();
  state.keeping_since = STROM_CO_TRY(model::KeepingEpochs::parse_json(epochs)).first;
  const auto ids = STROM_CO_TRY(co_await numbered_children(store, root));
  auto loaded = co_await async::for_each(loop, ids, kNodesAtOnce,
                                         [&](int64_t id) { return load_entry(store, state, TableId(id)); });
  std::vector<TableState> tables;
  for (size_t i = 0; i < loaded.size(); ++i) {
    auto dropped = STROM_CO_TRY(std::move(loaded[i]));
    if (!dropped) {
      state.abandoned_entries.push_back(node_paths::dropped_entry(TableId(ids[i])));
      continue;
    }
    tables.push_back(std::move(dropped->table));
    state.dropped[TableId(ids[i])] = *std::move(dropped);
  }
  STROM_CO_TRY(co_await load_partitions(store, loop, tables, true));
  STROM_CO_TRY(co_await load_buckets(store, loop, tables));
  for (TableState& table : tables) {
    DroppedState& dropped = state.dropped.at(table.id());
    dropped.is_lost = !dropped.entry.expired && lacks_assignment(table);
    dropped.table = std::move(table);
  }
  co_return Status();
}

}  // namespace strom::coordinator
