#include "server/backup/restore_in_place.h"

#include <algorithm>

#include "async/join.h"
#include "base/contains.h"
#include "model/garbage.h"
#include "model/kv_snapshot_node.h"
#include "model/node_paths.h"
#include "model/remote_log_paths.h"
#include "model/remote_paths.h"
#include "remote/snapshot_restore.h"
#include "server/backup/rebase.h"
#include "server/storage/original_roots.h"

namespace strom::server::backup {

using async::Task;
namespace node_paths = model::node_paths;

namespace {

constexpr size_t kConcurrentDocumentReads = 16;

struct InPlaceRebase {
  fs::FileSystem& files;
  async::EventLoop& loop;
  const std::vector<std::string>& roots;
  const std::vector<std::string>& originals;
  Nodes& nodes;
  std::map<model::TableId, TableRebase> tables = {};

  // Returns the root that has files of a table or partition, whose `directory` is below log/ and kv/.
  Task<Result<std::string>> root_with(std::string directory, std::optional<std::string> recorded) const {
    if (roots.size() == 1) co_return roots.front();
    for (const std::string& root : roots) {
      if (recorded && canonical_location(files, *recorded) == canonical_location(files, root))
        co_return *recorded;
    }
    for (const std::string_view kind : {"kv", "log"}) {
      for (const std::string& root : roots) {
        if (!STROM_CO_TRY(co_await files.list(loop, fmt::format("{}/{}/{}", root, kind, directory))).empty())
          co_return root;
      }
    }
    co_return roots.front();
  }

  Task<Status> add_table(model::TablePath path, model::TableRegistration table) {
    namespace local_paths = model::local_paths;
    TableRebase::Target target{.path = path, .id = table.table_id, .root = {}, .lake_root = roots.front()};
    target.root =
        STROM_CO_TRY(co_await root_with(local_paths::table_dir(path, table.table_id), table.remote_data_dir));
    for (const auto& [name, partition] : STROM_CO_TRY(partitions_in(nodes, path))) {
      const model::PartitionId id = partition.partition_id;
      const std::string directory = local_paths::partition_dir({path, name}, table.table_id, id);
      target.partitions[id] = {id, STROM_CO_TRY(co_await root_with(directory, partition.remote_data_dir))};
    }
    TableRebase rebase = STROM_CO_TRY(TableRebase::make(nodes, path, std::move(target)));
    for (auto& [node, data] : STROM_CO_TRY(rebase.nodes(nodes))) nodes[node] = std::move(data);
    tables.emplace(table.table_id, std::move(rebase));
    co_return Status();
  }

  // Returns the part of `uri` after the innermost of the original's directories, unless it is in an own one.
  std::optional<std::string> below_original(const std::string& uri) const {
    const std::string location = canonical_location(files, uri);
    const auto depth_of = [&](const std::string& root) {
      return location.starts_with(root + "/") ? root.size() : 0;
    };
    size_t own = 0;
    size_t original = 0;
    for (const std::string& root : roots) own = std::max(own, depth_of(canonical_location(files, root)));
    for (const std::string& root : originals) original = std::max(original, depth_of(root));
    return original > own ? std::optional(location.substr(original)) : std::nullopt;
  }

  // The copy has the files that the original had yet to delete. Returns false if nothing is left to delete.
  bool rebase_garbage(model::Garbage& garbage) const {
    if (auto* snapshot = std::get_if<model::SnapshotGarbage>(&garbage)) {
      if (!below_original(snapshot->metadata_path)) return true;
      const auto table = tables.find(snapshot->bucket.table);
      if (table == tables.end()) return false;
      const auto path = table->second.file(snapshot->metadata_path);
      if (path.ok()) snapshot->metadata_path = *path;
      return path.ok();
    }
    auto* table = std::get_if<model::TableGarbage>(&garbage);
    if (table == nullptr) return true;
    for (const std::string& directory : std::exchange(table->directories, {})) {
      const auto relative = below_original(directory);
      if (!relative) table->directories.push_back(directory);
      for (const std::string& root : roots) {
        if (relative && !contains(table->directories, root + *relative))
          table->directories.push_back(root + *relative);
      }
    }
    return true;
  }

  Status rebase_cluster_nodes() {
    for (const auto& [path, data] : subtree(nodes, std::string(node_paths::kGarbage))) {
      if (data.empty()) continue;
      model::Garbage garbage = STROM_TRY(model::parse_garbage(data));
      if (rebase_garbage(garbage)) {
        nodes[path] = model::garbage_to_json(garbage);
      } else {
        nodes.erase(path);
      }
    }
    for (const auto& [kind, parent] : {std::pair(model::NumbersKind::kLease, node_paths::kKvSnapshotLeases),
                                       std::pair(model::NumbersKind::kProducer, node_paths::kProducers)}) {
      for (const auto& [path, data] : subtree(nodes, std::string(parent))) {
        if (data.empty()) continue;
        auto numbers = STROM_TRY(model::NumbersNode::parse_json(kind, data));
        for (auto& [table, file] : numbers.files) {
          if (const auto relative = below_original(file)) file = roots.front() + *relative;
        }
        nodes[path] = numbers.to_json(kind);
      }
    }
    erase_nodes(nodes, model::InRestore::kInPlace);
    return {};
  }
};

// Returns an empty string if the document is missing, corrupt or up to date.
Task<Result<std::string>> rebased_snapshot_document(fs::FileSystem& files, async::EventLoop& loop,
                                                    std::string uri) {
  const auto content = STROM_CO_TRY(co_await files.read(loop, uri));
  if (!content) co_return std::string();
  const auto stored = model::KvSnapshot::parse_json(as_text(*content));
  if (!stored.ok()) co_return std::string();
  model::KvSnapshot snapshot = *stored;
  remote::follow_move(snapshot, uri);
  snapshot.location = async::parent_path(uri);
  co_return snapshot == *stored ? std::string() : snapshot.to_checksummed_json();
}

}  // namespace

Task<Status> rebase_in_place(fs::FileSystem& files, async::EventLoop& loop, const RestoreRequest& request,
                             const std::vector<std::string>& originals, Nodes& nodes) {
  InPlaceRebase rebase{files, loop, request.remote_roots, originals, nodes};
  for (auto& [path, table] : STROM_CO_TRY(tables_in(nodes)))
    STROM_CO_TRY(co_await rebase.add_table(path, std::move(table)));
  co_return rebase.rebase_cluster_nodes();
}

Task<Result<Documents>> rebase_snapshot_documents(fs::FileSystem& files, async::EventLoop& loop,
                                                  const Nodes& nodes) {
  std::vector<std::string> uris;
  for (const auto& [path, data] : nodes) {
    if (data.empty()) continue;
    if (path.starts_with("/tabletservers/") && path.contains("/snapshots/")) {
      uris.push_back(STROM_CO_TRY(model::KvSnapshotNode::parse_json(data)).metadata_path);
    } else if (path.starts_with(node_paths::kGarbage)) {
      const model::Garbage garbage = STROM_CO_TRY(model::parse_garbage(data));
      if (const auto* ended = std::get_if<model::SnapshotGarbage>(&garbage))
        uris.push_back(ended->metadata_path);
    }
  }
  auto contents = co_await async::for_each(loop, uris, kConcurrentDocumentReads, [&](std::string uri) {
    return rebased_snapshot_document(files, loop, std::move(uri));
  });
  Documents documents;
  for (size_t i = 0; i < uris.size(); ++i) {
    if (!STROM_CO_TRY(contents[i]).empty()) documents[uris[i]] = *std::move(contents[i]);
  }
  co_return documents;
}

}  // namespace strom::server::backup
