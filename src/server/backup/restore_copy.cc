#include "server/backup/restore_copy.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/options_dynamic.h"
#include "coordinator/lake/config.h"
#include "model/cluster_marker.h"
#include "model/node_paths.h"
#include "model/server_registration.h"
#include "model/store_settings.h"
#include "server/backup/descriptor_files.h"
#include "server/backup/directory.h"
#include "server/storage/original_roots.h"

namespace strom::server::backup {

using async::Task;

namespace {

using Locations = std::set<std::string>;

std::string index_path_in(const std::string& root) {
  return fmt::format("{}/{}/{}", root, kDescriptorDir, kIndexFile);
}

// Returns the remote directories that the cluster has marked, or assigned to a table or partition.
Result<Locations> roots_named_in(const Nodes& nodes, const fs::FileSystem& files) {
  Locations roots;
  const auto add = [&](const std::optional<std::string>& root) {
    if (root && !root->empty()) roots.insert(canonical_location(files, *root));
  };
  for (const auto& [path, root] : subtree(nodes, std::string(model::ClusterMarker::kRemoteRootsNode)))
    add(root);
  for (const auto& [path, table] : STROM_TRY(tables_in(nodes))) {
    add(table.remote_data_dir);
    for (const auto& [name, partition] : STROM_TRY(partitions_in(nodes, path)))
      add(partition.remote_data_dir);
  }
  return roots;
}

bool is_location_option(std::string_view key) {
  return key.starts_with("remote.data.dirs") || key.starts_with("datalake.paimon.") ||
         key.starts_with("datalake.iceberg.") || key.starts_with("datalake.lance.");
}

class Separation {
 public:
  Separation(fs::FileSystem& files, async::EventLoop& loop, const RestoreRequest& request, Nodes& nodes,
             Findings& findings)
      : files_(files), loop_(loop), request_(request), nodes_(nodes), findings_(findings) {}

  Task<Result<std::vector<std::string>>> run();

 private:
  Task<Result<Locations>> leave_original(Locations roots, std::vector<std::string> written);
  Status check_not_shared(const std::vector<std::string>& written) const;
  Status remove_location_options();

  fs::FileSystem& files_;
  async::EventLoop& loop_;
  const RestoreRequest& request_;
  Nodes& nodes_;
  Findings& findings_;
};

Status Separation::check_not_shared(const std::vector<std::string>& written) const {
  Locations shared;
  for (const std::string& location : request_.locations) {
    if (contains(written, location)) shared.insert(location);
  }
  if (shared.empty()) return {};
  return make_error(
      ErrorCode::kInvalidConfig,
      "remote.data.dir {} is a copy, but the configuration also names {}, where the original cluster keeps "
      "its files. Nothing was changed. Set remote.data.dirs, strom.backup.dir and the lake's warehouse to "
      "copies too, or add --take-over if the original will never run again",
      request_.remote_roots.front(), fmt::join(shared, " and "));
}

// Dynamic options take precedence over the configuration file, which names the copies.
Status Separation::remove_location_options() {
  const auto node = nodes_.find(model::node_paths::kDynamicConfig);
  if (node == nodes_.end() || node->second.empty()) return {};
  auto config = STROM_TRY(model::DynamicConfig::parse_json(node->second));
  for (const auto& [key, value] : config.entries) {
    if (!is_location_option(key)) continue;
    findings_.warnings.push_back(
        fmt::format("the dynamic option {} describes the original cluster's storage, and is restored only "
                    "with --take-over",
                    key));
  }
  std::erase_if(config.entries, [](const auto& entry) { return is_location_option(entry.first); });
  node->second = config.to_json();
  return {};
}

// Returns those of the original's `roots` that remain its own. It has been writing to `written`.
Task<Result<Locations>> Separation::leave_original(Locations roots, std::vector<std::string> written) {
  bool may_be_in_use = false;
  Locations secondary;  // These are available, and were no remote.data.dir.
  for (const std::string& root : roots) {
    if (!files_.resolve_root(root).ok()) continue;
    const auto index = co_await files_.read(loop_, index_path_in(root));
    if (!index.ok() || index->has_value()) {
      may_be_in_use = true;
    } else if (STROM_CO_TRY(co_await read_marker(files_, loop_, root)) == cluster_of(nodes_)) {
      secondary.insert(root);
    }
  }
  if (request_.take_over) {
    for (const std::string& root : secondary) roots.erase(root);
  } else {
    // A lost original looks like one on another machine, so the copy gets only what its configuration names.
    if (may_be_in_use) STROM_CO_TRY(check_not_shared(written));
    STROM_CO_TRY(remove_location_options());
  }
  if (roots.empty()) co_return roots;
  findings_.warnings.push_back(fmt::format(
      "remote.data.dir {} is a copy: the restored cluster changes nothing in {}, and rows that are only "
      "there are not restored{}",
      request_.remote_roots.front(), fmt::join(roots, " and "),
      request_.take_over ? ". It takes over any other directory or lake of the original" : ""));
  co_return roots;
}

Task<Result<std::vector<std::string>>> Separation::run() {
  const auto file = co_await read_archive(files_, loop_, index_path_in(request_.remote_roots.front()));
  // The merge of the descriptors has reported a corrupt index.
  if (!file.ok() && file.code() != ErrorCode::kCorruptRecord) co_return file.error();
  const Nodes index = file.ok() ? file->value_or(Nodes()) : Nodes();
  const std::string own = canonical_location(files_, request_.remote_roots.front());
  Locations roots = STROM_CO_TRY(roots_named_in(nodes_, files_));
  std::vector<std::string> written = split_locations(data_of(index, kLocationsNode));
  const bool is_copy = written.empty() ? !roots.contains(own) : written.front() != own;
  if (written.empty()) {  // Older releases did not record them.
    for (const std::string& root : roots) written.insert(written.end(), {root, root + "/warehouse"});
  } else {
    roots.insert(written.front());
    // Tables stay in a directory that the original's configuration no longer lists.
    std::ranges::remove_copy(roots, std::back_inserter(written), own);
  }

  // The cluster may have been a copy already.
  Locations spared;
  for (const std::string_view lines :
       {data_of(index, kOriginalRootsNode), data_of(nodes_, kOriginalRootsNode)}) {
    for (std::string& root : split_locations(lines)) spared.insert(std::move(root));
  }
  for (const std::string& configured : request_.remote_roots) {
    roots.erase(canonical_location(files_, configured));
    spared.erase(canonical_location(files_, configured));
  }
  if (is_copy) spared.merge(STROM_CO_TRY(co_await leave_original(std::move(roots), std::move(written))));
  nodes_.erase(std::string(kOriginalRootsNode));
  if (!spared.empty()) nodes_[std::string(kOriginalRootsNode)] = fmt::to_string(fmt::join(spared, "\n"));
  co_return std::vector<std::string>(spared.begin(), spared.end());
}

}  // namespace

std::vector<std::string> written_locations(const Options& options, const fs::FileSystem& files) {
  const auto roots = remote_roots(options, files);
  std::vector<std::string> locations = roots.ok() ? *roots : std::vector{files.root()};
  if (!options.get(option::kBackupDir).empty()) locations.push_back(options.get(option::kBackupDir));
  for (std::string& directory : locations) directory = canonical_location(files, directory);
  const coordinator::LakeConfig lake(options, files.root(), true);
  for (const model::LakeFormat format : {model::LakeFormat::kPaimon, model::LakeFormat::kIceberg}) {
    const std::string uri = model::setting_or(lake.catalog(format), "uri");
    const std::string warehouse = lake.location(format);
    if (!uri.empty()) {
      locations.push_back(
          fmt::format("{} in the catalog {}", warehouse, redacted_value("datalake.iceberg.uri", uri)));
    } else if (!warehouse.empty()) {
      locations.push_back(warehouse.contains('/') ? canonical_location(files, warehouse) : warehouse);
    }
  }
  return locations;
}

Task<Result<std::vector<std::string>>> separate_from_original(fs::FileSystem& files, async::EventLoop& loop,
                                                              const RestoreRequest& request, Nodes& nodes,
                                                              Findings& findings) {
  Separation separation(files, loop, request, nodes, findings);
  co_return co_await separation.run();
}

}  // namespace strom::server::backup
