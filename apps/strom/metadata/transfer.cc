#include "strom/metadata/transfer.h"

#include <set>

#include <fmt/ranges.h>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "cli/file_access.h"
#include "metastore/cluster_store.h"
#include "metastore/embedded.h"
#include "model/assignment.h"
#include "model/cluster_marker.h"
#include "model/local_paths.h"
#include "model/node_paths.h"
#include "model/store_generation.h"
#include "server/backup/restore.h"
#include "server/cluster/store_moves.h"

namespace strom::app {

using async::Task;
using metastore::Metastore;
using metastore::Operation;

namespace {

// ZooKeeper accepts a megabyte per transaction, paths included.
constexpr size_t kBytesAtOnce = 256 << 10;
constexpr size_t kNodesAtOnce = 500;

std::string embedded_store_in(const std::string& data_dir) {
  return async::join_path(data_dir, model::local_paths::kMetadataStore);
}

Result<std::unique_ptr<async::DirectoryLock>> lock_data_dir(async::Disk& disk, const std::string& data_dir) {
  auto lock = disk.lock(async::join_path(data_dir, model::local_paths::kLockFile));
  if (lock.ok()) return lock;
  return in_context(lock.error(), "stop the server first");
}

Result<MetadataNodes> export_embedded(async::Disk& disk, const std::string& data_dir) {
  if (!disk.exists(embedded_store_in(data_dir))) {
    return make_error(ErrorCode::kInvalidConfig,
                      "no metadata found in {}; expected the data.dir of `strom server`, etcd://HOST:PORT or "
                      "zookeeper://HOST:PORT",
                      data_dir);
  }
  const auto lock = STROM_TRY(lock_data_dir(disk, data_dir));
  MetadataNodes nodes;
  for (auto& [path, node] : STROM_TRY(metastore::read_embedded(embedded_store_in(data_dir))))
    nodes.emplace(path, std::move(node.data));
  return nodes;
}

// The nodes are not read in one transaction. A second read shows whether a server has started meanwhile.
Task<Result<MetadataNodes>> read_unchanging(Metastore& store, async::EventLoop& loop, std::string root) {
  const auto first = STROM_CO_TRY(co_await server::backup::read_stopped_store(store, loop));
  const auto second = STROM_CO_TRY(co_await server::backup::read_stopped_store(store, loop));
  if (first != second)
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the metadata changed during the export; stop all servers first");
  if (!first.contains(model::node_paths::kDatabases))
    co_return make_error(ErrorCode::kInvalidConfig, "no metadata found at {}; check the address and --root",
                         root);
  MetadataNodes nodes;
  for (const auto& [path, data] : first) nodes.emplace(path, Buffer(data.begin(), data.end()));
  co_return nodes;
}

Task<Result<MetadataNodes>> export_cluster(async::Runtime& runtime, const StoreLocation& source) {
  const auto open = metastore::cluster_store(source.options, metastore::StoreUser::kReadingTool);
  const auto store = STROM_CO_TRY(co_await open(runtime, runtime.loop(0)));
  auto nodes = co_await read_unchanging(*store, runtime.loop(0), source.root);
  (void)co_await store->close();  // A reader leaves nothing behind.
  co_return nodes;
}

Status check_own_directory(async::Disk& disk, const std::string& data_dir, const MetadataNodes& nodes) {
  using model::ClusterMarker;
  const auto file = disk.read_file(async::join_path(data_dir, ClusterMarker::kFile));
  const auto node = nodes.find(std::string(ClusterMarker::kNode));
  if (node == nodes.end())
    return make_error(ErrorCode::kInvalidConfig, "the file has no cluster ID; export it again");
  const ClusterMarker expected = STROM_TRY(ClusterMarker::parse_json(as_text(node->second)));
  if (file.ok() && STROM_TRY(ClusterMarker::parse_json(as_text(*file))) == expected) return {};
  return make_error(
      ErrorCode::kInvalidConfig,
      "{} does not belong to cluster {}; expected the data.dir of the tablet server that holds the tables",
      data_dir, expected.id);
}

// A repeated import keeps the generation of the first attempt.
Task<Status> raise_generation(Metastore& store, uint64_t nonce, MetadataNodes& nodes) {
  using model::StoreGeneration;
  if (!nodes.contains(std::string(model::ClusterMarker::kNode))) {
    nodes.erase(std::string(StoreGeneration::kNode));  // The import of the complete file sets it.
    co_return Status();
  }
  Buffer& node = nodes[std::string(StoreGeneration::kNode)];
  const StoreGeneration next{StoreGeneration::parse(as_text(node)).number + 1, nonce};
  const StoreGeneration found = STROM_CO_TRY(co_await server::read_store_generation(store));
  const std::string text = (found.number == next.number ? found : next).to_string();
  node.assign(text.begin(), text.end());
  co_return Status();
}

// A standalone server could not serve the buckets of other servers.
Status check_one_replica_holder(const MetadataNodes& nodes) {
  std::set<model::ServerId> holders;
  for (const auto& [path, data] : nodes) {
    const std::string parent = path.substr(0, path.rfind('/'));
    if (data.empty() || (parent != model::node_paths::kTableAssignments &&
                         parent != model::node_paths::kPartitionAssignments))
      continue;
    const auto assignment = STROM_TRY(model::TableAssignment::parse_json(as_text(data)));
    for (const auto& [bucket, replicas] : assignment.buckets)
      holders.insert(replicas.begin(), replicas.end());
  }
  if (holders.size() <= 1) return {};
  return make_error(
      ErrorCode::kInvalidConfig,
      "the tables have replicas on tablet servers {}, but a standalone server must hold them all; set "
      "table.replication.factor to 1, decommission the other servers, and export again",
      fmt::join(holders, ", "));
}

Task<Status> commit_nodes(Metastore& store, std::vector<Operation> writes) {
  if (writes.empty()) co_return Status();
  const std::string first = writes.front().path;
  if (STROM_CO_TRY(co_await store.commit(std::move(writes))).committed()) co_return Status();
  co_return make_error(ErrorCode::kUnknownServerError, "failed to write the nodes from {} on", first);
}

// The cluster ID is written last, because servers refuse a store without it.
Task<Status> write_nodes(Metastore& store, const MetadataNodes& nodes) {
  std::vector<Operation> writes;
  std::vector<Operation> last;
  size_t bytes = 0;
  for (const auto& [path, data] : nodes) {
    const size_t size = path.size() + data.size();
    if (writes.size() == kNodesAtOnce || bytes + size > kBytesAtOnce) {
      STROM_CO_TRY(co_await commit_nodes(store, std::exchange(writes, {})));
      bytes = 0;
    }
    (path == model::ClusterMarker::kNode ? last : writes).push_back(Operation::put(path, data));
    bytes += size;
  }
  STROM_CO_TRY(co_await commit_nodes(store, std::move(writes)));
  co_return co_await commit_nodes(store, std::move(last));
}

// The store may hold only what an interrupted import of the same nodes has left.
Task<Status> check_target(Metastore& store, async::EventLoop& loop, const StoreLocation& target,
                          const MetadataNodes& nodes) {
  const auto existing = STROM_CO_TRY(co_await server::backup::read_stopped_store(store, loop));
  for (const auto& [path, data] : existing) {
    const auto own = nodes.find(path);
    if (data.empty() || path == "/" || (own != nodes.end() && as_text(own->second) == data)) continue;
    if (!target.data_dir.empty()) {
      co_return make_error(ErrorCode::kInvalidConfig,
                           "the server already has metadata, such as {}; move {} aside first", path,
                           embedded_store_in(target.data_dir));
    }
    co_return make_error(
        ErrorCode::kInvalidConfig,
        "the cluster already has metadata, such as {}; import into an empty cluster or choose another --root",
        path);
  }
  co_return Status();
}

Task<Status> import_into(async::Runtime& runtime, const StoreLocation& target, MetadataNodes& nodes) {
  async::EventLoop& loop = runtime.loop(0);
  auto opening =
      target.data_dir.empty()
          ? metastore::cluster_store(target.options, metastore::StoreUser::kWritingTool)(runtime, loop)
          : metastore::open_embedded(runtime, loop, embedded_store_in(target.data_dir));
  const auto store = STROM_CO_TRY(co_await std::move(opening));
  Status imported = co_await raise_generation(*store, runtime.random(), nodes);
  if (imported.ok()) imported = co_await check_target(*store, loop, target, nodes);
  if (imported.ok()) imported = co_await write_nodes(*store, nodes);
  const Status closed = co_await store->close();
  co_return imported.ok() ? closed : imported;
}

}  // namespace

Result<StoreLocation> locate_store(const std::string& text, const Options& options, const std::string& root) {
  const size_t end = text.find("://");
  if (end == std::string::npos && !text.empty()) return StoreLocation{text, options, text};
  const bool is_etcd = text.starts_with("etcd://");
  if ((!is_etcd && !text.starts_with("zookeeper://")) || trim(text.substr(end + 3)).empty()) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid store '{}'; expected etcd://HOST:PORT, zookeeper://HOST:PORT or a data directory", text);
  }
  const std::string address = text.substr(end + 3);
  StoreLocation location;
  location.root = root.empty() ? options.get(is_etcd ? option::kEtcdRoot : option::kZooKeeperRoot) : root;
  location.options =
      STROM_TRY(options.altered({{"strom.etcd.endpoints", is_etcd ? address : ""},
                                 {"zookeeper.address", is_etcd ? "" : address},
                                 {is_etcd ? "strom.etcd.root" : "zookeeper.path.root", location.root}}));
  return location;
}

Result<MetadataNodes> export_nodes(const StoreLocation& source) {
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  if (!source.data_dir.empty()) return export_embedded(runtime.disk(), source.data_dir);
  return async::run_blocking(runtime.loop(0), [&] { return export_cluster(runtime, source); });
}

Status import_nodes(const StoreLocation& target, MetadataNodes nodes) {
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  std::unique_ptr<async::DirectoryLock> lock;
  if (!target.data_dir.empty()) {
    STROM_TRY(check_own_directory(runtime.disk(), target.data_dir, nodes));
    STROM_TRY(check_one_replica_holder(nodes));
    lock = STROM_TRY(lock_data_dir(runtime.disk(), target.data_dir));
    warn_of_ownership({target.data_dir});
  }
  return async::run_blocking(runtime.loop(0), [&] { return import_into(runtime, target, nodes); });
}

}  // namespace strom::app
