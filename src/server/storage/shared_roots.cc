#include "server/storage/shared_roots.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "model/cluster_marker.h"
#include "model/remote_log_paths.h"
#include "server/cluster/cluster_id.h"
#include "server/storage/remote_storage.h"

namespace strom::server {

using async::Task;

namespace {

// The servers that are assigned a replica of one of this shard's buckets, whether or not they are running.
std::set<model::ServerId> fellow_replicas(TabletShard& shard) {
  std::set<model::ServerId> servers;
  for (const auto& [bucket, replica] : shard.replicas.replicas())
    servers.insert(replica->replicas().begin(), replica->replicas().end());
  return servers;
}

// Nothing may be uploaded to the empty mount point of an unmounted directory, or to another cluster's.
Task<Status> check_cluster_marker(const Services& services, std::string root) {
  fs::FileSystem* files = services.facts().remote;
  const Status checked = co_await services.home(
      [files, root](Home& home) { return check_remote_root(*files, home.metastore, home.loop, root); });
  if (checked.code() != ErrorCode::kStorage) co_return checked;
  const auto marker =
      co_await files->read(services.loop(), async::join_path(root, model::ClusterMarker::kFile));
  if (marker.ok() && !marker->has_value())
    co_return Error{ErrorCode::kInvalidConfig, checked.error().message};
  co_return checked;
}

}  // namespace

Task<std::set<std::string>> configured_roots(const Services& services) {
  const fs::FileSystem& files = *services.facts().remote;
  std::set<std::string> roots{files.root()};
  const auto listed = co_await listed_remote_roots(services);
  if (!listed.ok()) co_return roots;
  for (const std::string& uri : *listed) {
    // Tables of a directory that cannot be reached use remote.data.dir.
    if (auto root = files.resolve_root(uri); root.ok()) roots.insert(*std::move(root));
  }
  co_return roots;
}

Task<Status> write_server_marker(const Services& services, std::string root) {
  if (services.tablet().coordinator == nullptr) co_return Status();  // standalone
  STROM_CO_TRY(co_await check_cluster_marker(services, root));
  co_return co_await services.facts().remote->write(
      services.loop(),
      fmt::format("{}/{}/{}", root, model::remote_paths::kServerMarkerDir, services.facts().server), {});
}

Task<Status> check_shared_root(const Services& services, std::string root,
                               std::set<model::ServerId>& unshared) {
  STROM_CO_TRY(co_await check_cluster_marker(services, root));
  if (services.tablet().coordinator == nullptr) co_return Status();
  const auto markers = STROM_CO_TRY(co_await services.facts().remote->list(
      services.loop(), fmt::format("{}/{}", root, model::remote_paths::kServerMarkerDir)));
  auto has_marker = [&](model::ServerId server) {
    return std::ranges::count(markers, fmt::to_string(server.value), &fs::FileEntry::name) > 0;
  };
  if (!has_marker(services.facts().server)) STROM_CO_TRY(co_await write_server_marker(services, root));
  std::set<model::ServerId> readers;
  for (size_t shard = 0; shard < services.tablet_shards(); ++shard)
    readers.merge(co_await services.tablet(shard, fellow_replicas, std::set<model::ServerId>()));
  for (const auto& [server, address] : services.metadata().servers()) readers.insert(server);
  std::vector<int32_t> missing;
  for (const model::ServerId server : readers) {
    if (server == services.facts().server || has_marker(server)) continue;
    missing.push_back(server.value);
    unshared.insert(server);
  }
  if (missing.empty()) co_return Status();
  co_return make_error(
      ErrorCode::kInvalidConfig,
      "{} {} is not shared with tablet servers {}; mount the same storage on all "
      "servers, or set remote.log.task-interval-duration to 0",
      root == services.facts().remote->root() ? "remote.data.dir" : "the remote.data.dirs entry", root,
      fmt::join(missing, ","));
}

}  // namespace strom::server
