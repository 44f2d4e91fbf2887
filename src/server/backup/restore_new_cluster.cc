#include "server/backup/restore_new_cluster.h"

#include <algorithm>

#include "model/cluster_marker.h"
#include "model/node_paths.h"
#include "objectstore/probes.h"
#include "server/backup/restore_copy.h"
#include "server/storage/original_roots.h"

namespace strom::server::backup {

using async::Task;
using model::ClusterMarker;
namespace node_paths = model::node_paths;

namespace {

constexpr std::string_view kAttemptFile = ".strom_restore";

Error occupied_target(std::string_view what, std::string_view content) {
  return make_error(ErrorCode::kInvalidConfig,
                    "{} {}, but --from fills only empty directories and an empty metadata store. Nothing was "
                    "changed. Name new ones in the configuration, or use `strom table restore`",
                    what, content);
}

// A new file system has lost+found, and a killed write leaves its temporary file or its probe.
Task<Status> check_empty_root(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                              std::string cluster) {
  const auto marked = STROM_CO_TRY(co_await read_marker(files, loop, root));
  if (marked == cluster) co_return Status();
  if (marked) co_return occupied_target(root, fmt::format("belongs to cluster {}", *marked));
  for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files.list(loop, root))) {
    if (entry.name != "lost+found" && !entry.name.starts_with(kAttemptFile) &&
        !entry.name.starts_with(ClusterMarker::kFile) && !entry.name.starts_with(objectstore::kProbePrefix))
      co_return occupied_target(root, fmt::format("contains {}", entry.name));
  }
  co_return Status();
}

Status check_empty_store(const Nodes& existing, const std::string& cluster) {
  std::string stored = cluster_of(existing);
  if (stored.empty()) stored = data_of(existing, node_paths::kRestoring);
  const bool has_databases = !subtree(existing, std::string(node_paths::kDatabases)).empty();
  if (stored == cluster ? !existing.contains(node_paths::kKnownServers) : stored.empty() && !has_databases)
    return {};
  return occupied_target("the metadata store",
                         stored.empty() ? "has tables" : "belongs to cluster " + stored);
}

// The step is a prime, so that consecutive tables alternate even if the weights are large.
const std::string& root_of_table(const std::vector<RemoteDir>& roots, model::TableId table) {
  constexpr int64_t kStep = 1'000'003;
  int64_t total = 0;
  for (const RemoteDir& root : roots) total += root.weight;
  STROM_CHECK(total > 0, "no remote directory has a weight");
  int64_t turn = std::max<int64_t>(table.value, 0) % total * kStep % total;
  for (const RemoteDir& root : roots) {
    turn -= root.weight;
    if (turn < 0) return root.path;
  }
  return roots.back().path;
}

// Otherwise the table could not get new partitions.
Status lower_replication_factors(Nodes& nodes, size_t servers, std::vector<std::string>& warnings) {
  for (auto& [path, table] : STROM_TRY(tables_in(nodes))) {
    const int32_t factor =
        STROM_TRY(model::TableOptions::parse(table.properties)).replication_factor.value_or(1);
    if (std::cmp_less_equal(factor, servers)) continue;
    table.properties.set(model::kReplicationFactorKey, fmt::to_string(servers));
    nodes[node_paths::table(path)] = table.to_json();
    warnings.push_back(
        fmt::format("table {} had {} replicas, and is restored with {}", path, factor, servers));
  }
  return {};
}

}  // namespace

Task<Result<std::optional<RestoreAttempt>>> find_attempt(fs::FileSystem& files, async::EventLoop& loop) {
  const auto nodes =
      STROM_CO_TRY(co_await read_archive(files, loop, async::join_path(files.root(), kAttemptFile)));
  if (!nodes) co_return std::optional<RestoreAttempt>();
  co_return std::optional(RestoreAttempt{
      std::string(data_of(*nodes, "/cluster")), std::string(data_of(*nodes, "/original")),
      model::Timestamp(STROM_CO_TRY(counter_of(*nodes, "/checkpoint"))), nodes->contains("/marks_losses")});
}

Task<Status> check_no_unfinished_attempt(fs::FileSystem& files, async::EventLoop& loop) {
  const auto attempt = co_await find_attempt(files, loop);
  if (!attempt.ok() || !attempt->has_value()) co_return Status();
  if (STROM_CO_TRY(
          co_await files.read(loop, fmt::format("{}/{}/{}", files.root(), kDescriptorDir, kIndexFile))))
    co_return Status();
  co_return make_error(
      ErrorCode::kInvalidConfig,
      "remote.data.dir {} holds an unfinished restore from a copy of cluster {}. To finish it, "
      "repeat `strom cluster restore --from COPY` with the same copy and configuration",
      files.root(), (*attempt)->original);
}

Task<Status> check_target(fs::FileSystem& files, async::EventLoop& loop, const RestoreRequest& request,
                          const Nodes& existing, RestoreAttempt attempt, std::string copy_root) {
  std::vector<std::string> written = request.locations;
  for (const std::string& directory : request.data_dirs)
    written.push_back(canonical_location(files, directory));
  for (const std::string& location : written) {
    if (backup_copy::is_within(location, canonical_location(files, copy_root)))
      co_return make_error(
          ErrorCode::kInvalidConfig,
          "{} is inside the copy; give the new cluster other directories, also for strom.backup.copy.dir",
          location);
  }
  std::vector<std::string> roots = request.remote_roots;
  if (!request.backup_root.empty()) roots.push_back(request.backup_root);
  for (const std::string& root : roots)
    STROM_CO_TRY(co_await check_empty_root(files, loop, root, attempt.cluster));
  if (STROM_CO_TRY(
          co_await files.read(loop, fmt::format("{}/{}/{}", roots.front(), kDescriptorDir, kIndexFile))))
    co_return occupied_target(roots.front(), "belongs to a restored cluster that has been started");
  for (const std::string& directory : request.data_dirs) {
    if (const auto marked = STROM_CO_TRY(co_await read_marker(files, loop, directory)))
      co_return occupied_target(directory, fmt::format("belongs to cluster {}", *marked));
  }
  co_return check_empty_store(existing, attempt.cluster);
}

Task<Status> claim_target(fs::FileSystem& files, async::EventLoop& loop, const RestoreRequest& request,
                          RestoreAttempt attempt) {
  Nodes record{{"/cluster", attempt.cluster}, {"/original", attempt.original}, {"/marks_losses", ""}};
  set_counter(record, "/checkpoint", attempt.checkpoint.value);
  STROM_CO_TRY(
      co_await files.write(loop, async::join_path(files.root(), kAttemptFile), encode_archive(record)));
  Documents markers;
  for (const std::string& root : request.remote_roots)
    markers[async::join_path(root, ClusterMarker::kFile)] = ClusterMarker{attempt.cluster}.to_json();
  co_return co_await write_documents(files, loop, markers);
}

Result<Nodes> rebase_cluster(const backup_copy::Checkpoint& checkpoint, const RestoreRequest& request,
                             const std::vector<RemoteDir>& roots, const std::string& cluster,
                             CopiedTables& tables, std::vector<std::string>& warnings) {
  for (const auto& [path, table] : STROM_TRY(tables_in(checkpoint.nodes))) {
    STROM_TRY(tables.add(path, {.path = path,
                                .id = table.table_id,
                                .root = root_of_table(roots, table.table_id),
                                .lake_root = request.remote_roots.front()}));
  }
  STROM_TRY(tables.add_producers());
  Nodes nodes = checkpoint.nodes;
  using enum model::InRestore;
  for (const model::InRestore fate : {kSameCluster, kInPlace, kRebuilt}) erase_nodes(nodes, fate);
  for (const auto& [path, data] : tables.nodes()) nodes[path] = data;
  nodes[std::string(ClusterMarker::kNode)] = ClusterMarker{cluster}.to_json();
  STROM_TRY(remove_location_options(nodes, "is not restored", warnings));
  if (!request.servers.empty()) STROM_TRY(lower_replication_factors(nodes, request.servers.size(), warnings));
  return nodes;
}

}  // namespace strom::server::backup
