#include "server/cluster/cluster_id.h"

#include "base/crc32c.h"
#include "base/logging.h"
#include "base/uuid.h"
#include "model/cluster_marker.h"

namespace strom::server {

using async::Task;
using metastore::Metastore;
using metastore::Operation;
using model::ClusterMarker;

namespace {

constexpr size_t kMaxMarkerBytes = 4096;

struct MarkedDirectory {
  std::string directory;
  std::string id;
};

std::string marker_path(std::string_view directory) {
  return async::join_path(directory, ClusterMarker::kFile);
}

Buffer marker_bytes(std::string id) {
  const std::string json = ClusterMarker{std::move(id)}.to_json();
  return {json.begin(), json.end()};
}

// A corrupt marker identifies no cluster, and is rewritten.
std::optional<std::string> id_in_marker(ByteView content) {
  const auto marker = ClusterMarker::parse_json(as_text(content));
  return marker.ok() ? std::optional(marker->id) : std::nullopt;
}

Result<std::optional<std::string>> id_of_data_dir(async::Disk& disk, const std::string& directory) {
  const auto content = disk.read_file(marker_path(directory), kMaxMarkerBytes);
  // A disk gives every error a cause, unless the file is absent or cannot be a marker.
  if (content.cause() != Cause::kNone) return content.error();
  return content.ok() ? id_in_marker(*content) : std::nullopt;
}

Error foreign_directory(const MarkedDirectory& marked, const std::optional<std::string>& expected) {
  return make_error(
      ErrorCode::kInvalidConfig,
      "{} belongs to cluster {}, but the metadata store {}. Check data.dir, remote.data.dir, and "
      "strom.etcd.endpoints and strom.etcd.root, or zookeeper.address and zookeeper.path.root. If the "
      "metadata was lost, run `strom cluster restore`, or use empty directories to start a new cluster",
      marked.directory, marked.id,
      expected ? "belongs to cluster " + *expected : "has no cluster ID: it is new or was wiped");
}

Task<Result<std::optional<std::string>>> stored_cluster_id(Metastore& store) {
  const auto node = STROM_CO_TRY(co_await store.get(std::string(ClusterMarker::kNode)));
  if (!node) co_return std::optional<std::string>();
  co_return std::optional(STROM_CO_TRY(ClusterMarker::parse_json(as_text(node->data))).id);
}

Task<std::vector<MarkedDirectory>> marked_directories(const ClusterStorage& storage) {
  async::EventLoop& loop = storage.runtime.loop(0);
  auto read_local = [&disk = storage.runtime.disk(), directories = storage.data_dirs] {
    std::vector<MarkedDirectory> marked;
    for (const std::string& directory : directories) {
      // A server starts without a directory whose disk has failed.
      if (auto id = id_of_data_dir(disk, directory); id.ok() && *id) marked.push_back({directory, **id});
    }
    return marked;
  };
  auto marked = co_await async::run_on(storage.runtime.pool(), loop, std::move(read_local));
  const auto content = co_await storage.remote.read(loop, marker_path(storage.remote.root()));
  if (content.ok() && content->has_value()) {
    if (auto id = id_in_marker(**content)) marked.push_back({storage.remote.root(), *id});
  }
  co_return marked;
}

// Returns whether the remote directory is inside a data directory.
bool mark_data_dirs(async::Disk& disk, const std::vector<std::string>& directories, const std::string& id,
                    const std::string& remote_root) {
  bool contains_remote = false;
  for (const std::string& directory : directories) {
    const auto absolute = disk.absolute(directory);
    contains_remote |= absolute.ok() && remote_root.starts_with(async::join_path(*absolute, ""));
    const auto found = id_of_data_dir(disk, directory);
    if (found.ok() && *found) continue;
    const Status written =
        !found.ok() ? Status(found.error()) : disk.replace_file(marker_path(directory), marker_bytes(id));
    if (!written.ok())
      log_warn("server", "failed to record the cluster ID reason={}", written.error().message);
  }
  return contains_remote;
}

// Servers that mark a mounted directory at the same time share a temporary file, so all but one may fail.
// FileSystem::create would need hard links or conditional writes, which not every store has.
Task<Status> write_remote_marker(fs::FileSystem& remote, async::EventLoop& loop, std::string root,
                                 std::string id) {
  const Status written = co_await remote.write(loop, marker_path(root), marker_bytes(id));
  if (written.ok()) co_return written;
  const auto content = co_await remote.read(loop, marker_path(root));
  if (content.ok() && content->has_value() && id_in_marker(**content) == id) co_return Status();
  co_return written;
}

std::string remote_root_node(const std::string& root) {
  return fmt::format("{}/{:08x}", ClusterMarker::kRemoteRootsNode, crc32c(as_bytes(root)));
}

enum class LostMarker { kFail, kRewrite };

Task<Status> check_or_mark_remote(fs::FileSystem& remote, Metastore& store, async::EventLoop& loop,
                                  LostMarker lost, std::string root) {
  const auto id = STROM_CO_TRY(co_await stored_cluster_id(store));
  if (!id) co_return make_error(ErrorCode::kStorage, "the metadata store has lost its cluster ID");
  // The node is written after the file, so it must be read before the file.
  const std::string node = remote_root_node(root);
  const bool was_marked = STROM_CO_TRY(co_await store.get(node)).has_value();
  const auto content = STROM_CO_TRY(co_await remote.read(loop, marker_path(root)));
  if (!content && was_marked && lost == LostMarker::kFail) {
    co_return make_error(ErrorCode::kStorage,
                         "the cluster marker {} is missing: mount the remote directory. If its contents are "
                         "lost permanently, copy {} there from a data directory",
                         marker_path(root), ClusterMarker::kFile);
  }
  const auto found = content ? id_in_marker(*content) : std::nullopt;
  if (found && found != id) co_return foreign_directory({root, *found}, id);
  if (!found) STROM_CO_TRY(co_await write_remote_marker(remote, loop, root, *id));
  // Another server may create the node first, which is as good.
  if (!was_marked) STROM_CO_TRY(co_await store.commit({Operation::create(node, {root.begin(), root.end()})}));
  co_return Status();
}

}  // namespace

Task<Result<std::string>> check_cluster_id(const ClusterStorage& storage, Metastore& store) {
  // The node is written before any marker, so it must be read after them.
  const std::vector<MarkedDirectory> marked = co_await marked_directories(storage);
  while (true) {
    const auto id = STROM_CO_TRY(co_await stored_cluster_id(store));
    for (const MarkedDirectory& directory : marked) {
      if (directory.id != id) co_return foreign_directory(directory, id);
    }
    if (id) {
      log_info("server", "verified the cluster ID cluster_id={}", *id);
      co_return *id;
    }
    const std::string proposed = make_uuid(storage.runtime.random(), storage.runtime.random());
    STROM_CO_TRY(co_await store.commit(
        {Operation::create(std::string(ClusterMarker::kNode), marker_bytes(proposed))}));
  }
}

Task<void> record_cluster_id(const ClusterStorage& storage, Metastore& store, std::string id) {
  async::EventLoop& loop = storage.runtime.loop(0);
  auto mark = [&disk = storage.runtime.disk(), directories = storage.data_dirs, id = std::move(id),
               root = storage.remote.root()] { return mark_data_dirs(disk, directories, id, root); };
  // A remote directory inside a data directory is no mount that could be missing.
  const bool is_local = co_await async::run_on(storage.runtime.pool(), loop, std::move(mark));
  const Status checked = co_await check_or_mark_remote(storage.remote, store, loop,
                                                       is_local ? LostMarker::kRewrite : LostMarker::kFail,
                                                       storage.remote.root());
  if (!checked.ok()) log_warn("server", "remote directory is not usable reason={}", checked.error().message);
}

Task<Result<bool>> was_remote_root_marked(Metastore& store, std::string root) {
  co_return STROM_CO_TRY(co_await store.get(remote_root_node(root))).has_value();
}

Task<Status> check_remote_root(fs::FileSystem& remote, Metastore& store, async::EventLoop& loop,
                               const std::string& root) {
  return check_or_mark_remote(remote, store, loop, LostMarker::kFail, root.empty() ? remote.root() : root);
}

}  // namespace strom::server
