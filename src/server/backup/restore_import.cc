// Replaces the content of a metadata store by the nodes of a restore.
#include "base/contains.h"
#include "model/cluster_marker.h"
#include "model/node_paths.h"
#include "server/backup/mirror.h"
#include "server/backup/restore.h"

namespace strom::server::backup {

using async::Task;
using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

// ZooKeeper takes a megabyte per transaction, with all that belongs to a node.
constexpr size_t kImportBytes = 256 << 10;
constexpr size_t kImportNodes = 500;

Operation put_text(std::string_view path, std::string_view data) {
  return Operation::put(std::string(path), Buffer(data.begin(), data.end()));
}

Task<Status> commit_import(metastore::Metastore& store, std::vector<Operation> writes) {
  const std::string first = writes.front().path;
  if (STROM_CO_TRY(co_await store.commit(std::move(writes))).committed()) co_return Status();
  co_return make_error(ErrorCode::kUnknownServerError,
                       "the metadata store rejected the writes from {} on; stop all servers and retry",
                       first);
}

}  // namespace

Task<Result<Nodes>> read_store(metastore::Metastore& store, async::EventLoop& loop) {
  return read_subtrees(store, loop, {"/"}, {std::string(node_paths::kZooKeeper)});
}

Task<Result<Nodes>> read_stopped_store(metastore::Metastore& store, async::EventLoop& loop) {
  for (const std::string_view servers : {node_paths::kTabletServerIds, node_paths::kCoordinatorIds}) {
    if (STROM_CO_TRY(co_await store.children(std::string(servers))).empty()) continue;
    co_return make_error(
        ErrorCode::kInvalidConfig,
        "the cluster has running servers, registered at {}; stop them first, and after a crash "
        "wait for {}",
        servers,
        store.status().kind == metastore::StoreKind::kEtcd ? "strom.etcd.session-timeout"
                                                           : "zookeeper.client.session-timeout");
  }
  co_return co_await read_store(store, loop);
}

Task<Status> import_nodes(metastore::Metastore& store, const Nodes& existing, const Nodes& nodes) {
  // These say that the store is complete, so they are written last, and together.
  const std::vector<std::string_view> seals{model::ClusterMarker::kNode, node_paths::kTableIdCounter,
                                            node_paths::kPartitionIdCounter, node_paths::kBackupProgress};
  STROM_CO_TRY(
      co_await commit_import(store, {put_text(node_paths::kRestoring, cluster_of(nodes)),
                                     Operation::remove_tree(std::string(model::ClusterMarker::kNode))}));
  std::vector<Operation> writes;
  std::vector<Operation> last{Operation::remove_tree(std::string(node_paths::kRestoring))};
  for (const auto& [path, data] : nodes) {
    const auto found = existing.find(path);
    if (contains(seals, std::string_view(path))) {
      last.push_back(put_text(path, data));
    } else if ((found == existing.end() || found->second != data) &&
               !path.starts_with(node_paths::kRecoveryPoints)) {
      writes.push_back(put_text(path, data));
    }
  }
  for (auto node = existing.rbegin(); node != existing.rend(); ++node) {  // children come first
    const std::string& path = node->first;
    if (!nodes.contains(path) && path != node_paths::kRestoring)
      writes.push_back(Operation::remove_tree(path));
  }
  std::vector<Operation> part;
  size_t bytes = 0;
  for (Operation& write : writes) {
    const size_t size = write.path.size() + write.data.size();
    if (!part.empty() && (part.size() == kImportNodes || bytes + size > kImportBytes)) {
      STROM_CO_TRY(co_await commit_import(store, std::exchange(part, {})));
      bytes = 0;
    }
    bytes += size;
    part.push_back(std::move(write));
  }
  if (!part.empty()) STROM_CO_TRY(co_await commit_import(store, std::move(part)));
  co_return co_await commit_import(store, std::move(last));
}

}  // namespace strom::server::backup
