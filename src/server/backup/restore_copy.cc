#include "server/backup/restore_copy.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "backup_copy/vault.h"
#include "base/contains.h"
#include "base/object_stores.h"
#include "base/options_dynamic.h"
#include "base/strings.h"
#include "coordinator/lake/config.h"
#include "model/cluster_marker.h"
#include "model/lake_table_node.h"
#include "model/node_paths.h"
#include "model/server_registration.h"
#include "model/store_settings.h"
#include "objectstore/s3_file_system.h"
#include "server/backup/descriptor_files.h"
#include "server/backup/directory.h"
#include "server/storage/original_roots.h"

namespace strom::server::backup {

using async::Task;

namespace {

using Locations = std::set<std::string>;

constexpr async::Duration kRootProbeTimeout = std::chrono::seconds(5);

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

// A replica in another store may have the original's bucket name.
bool is_at_new_endpoint(const fs::FileSystem& files, const Nodes& nodes) {
  const auto* store = dynamic_cast<const objectstore::S3FileSystem*>(&files);
  const std::string used(model::node_paths::kS3Endpoints);
  return store != nullptr && is_object_uri(files.root()) && nodes.contains(used) &&
         !nodes.contains(used + "/" + percent_encode(store->config().endpoint.url()));
}

bool is_location_option(std::string_view key) {
  return key.starts_with("remote.data.dirs") || key.starts_with("datalake.paimon.") ||
         key.starts_with("datalake.iceberg.") || key.starts_with("datalake.lance.");
}

template <class Names>
Locations shared_locations(const std::vector<std::string>& locations, const Names& original) {
  Locations shared;
  for (const std::string& location : locations) {
    if (contains(original, location)) shared.insert(location);
  }
  return shared;
}

Status check_none_shared(const Locations& shared) {
  if (shared.empty()) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "this cluster was restored from a copy, and the original cluster keeps its files in {}. "
                    "Choose another location. If the original will never run again, you can instead name it "
                    "in the configuration, stop the servers, and run `strom cluster restore --take-over`",
                    fmt::join(shared, " and "));
}

class Separation {
 public:
  Separation(fs::FileSystem& files, async::EventLoop& loop, const RestoreRequest& request, Nodes& nodes,
             Findings& findings)
      : files_(files), loop_(loop), request_(request), nodes_(nodes), findings_(findings) {}

  Task<Result<std::vector<std::string>>> run();

 private:
  Task<Result<Locations>> leave_original(Locations roots, std::vector<std::string> written);
  Task<Status> check_not_shared(const Locations& roots, const std::vector<std::string>& written) const;
  Status mark_shared_lakes(const std::vector<std::string>& written);
  void record_identity(const Nodes& index, const std::string& own, bool is_copy);

  fs::FileSystem& files_;
  async::EventLoop& loop_;
  const RestoreRequest& request_;
  Nodes& nodes_;
  Findings& findings_;
  std::string primary_;  // the original's remote.data.dir, if the index names it
};

// The original is contacted only if the configuration names one of its locations.
Task<Status> Separation::check_not_shared(const Locations& roots,
                                          const std::vector<std::string>& written) const {
  const Locations shared = shared_locations(request_.locations, written);
  if (shared.empty()) co_return Status();
  for (const std::string& root : roots) {
    if (!files_.resolve_root(root).ok()) continue;
    const RootUse use = co_await probe_root(files_, loop_, root, cluster_of(nodes_));
    if (use != RootUse::kUnknown && use != RootUse::kPrimary) continue;
    co_return make_error(
        ErrorCode::kInvalidConfig,
        "remote.data.dir {} is a copy, but the configuration also names {}, where the original cluster keeps "
        "its files. Nothing was changed. Set remote.data.dirs, strom.backup.dir and the lake's warehouse to "
        "copies too, and any strom.backup.copy.dir to a new directory, or add --take-over if the original "
        "will never run again",
        request_.remote_roots.front(), fmt::join(shared, " and "));
  }
  co_return Status();
}

// Both clusters have the same owner stamps, so only this mark keeps the copy from deleting those lake tables.
Status Separation::mark_shared_lakes(const std::vector<std::string>& written) {
  for (const auto& [path, table] : STROM_TRY(tables_in(nodes_))) {
    const std::string node = model::node_paths::lake_table(table.table_id);
    const std::string stored(data_of(nodes_, node));
    const auto options = STROM_TRY(model::TableOptions::parse(table.properties));
    const auto format = options.lake_format;
    // The original may yet write to a lake table that is empty now.
    if (stored.empty() && !options.lake_enabled) continue;
    if (!format || !request_.lakes.contains(*format) || !contains(written, request_.lakes.at(*format)))
      continue;
    model::LakeTableNode lake;
    if (!stored.empty()) lake = STROM_TRY(model::LakeTableNode::parse_json(stored));
    lake.is_shared = true;
    nodes_[node] = lake.to_json();
    findings_.warnings.push_back(
        fmt::format("the lake table of {0} is still the original cluster's, in {1}; it cannot be purged or "
                    "moved, and no rows can be removed from it, until you run `strom lake repair {0} "
                    "--take-over --yes`",
                    path, request_.lakes.at(*format)));
  }
  return {};
}

// Returns the locations that remain the original's. It has been writing to `written`.
Task<Result<Locations>> Separation::leave_original(Locations roots, std::vector<std::string> written) {
  if (request_.take_over) {
    for (const std::string& root : Locations(roots)) {
      if (root == primary_) continue;
      if (co_await probe_root(files_, loop_, root, cluster_of(nodes_)) == RootUse::kSecondary)
        roots.erase(root);
    }
  } else {
    // A lost original looks like one on another machine, so the copy gets only what its configuration names.
    STROM_CO_TRY(co_await check_not_shared(roots, written));
    STROM_CO_TRY(mark_shared_lakes(written));
    STROM_CO_TRY(remove_location_options(nodes_, "is restored only with --take-over", findings_.warnings));
  }
  if (roots.empty()) co_return roots;
  findings_.warnings.push_back(fmt::format(
      "remote.data.dir {} is a copy: the restored cluster changes nothing in {}, and rows that are only "
      "there are not restored{}",
      request_.remote_roots.front(), fmt::join(roots, " and "),
      request_.take_over ? ". It takes over any other directory or lake of the original" : ""));
  for (const std::string& location : written) {
    if (!request_.take_over && !contains(request_.locations, location)) roots.insert(location);
  }
  co_return roots;
}

// The index stays the original's until the copy starts, so a repeated restore makes no copy of a copy.
void Separation::record_identity(const Nodes& index, const std::string& own, bool is_copy) {
  const std::string& root = primary_.empty() ? own : primary_;
  const backup_copy::Identity stored(cluster_of(nodes_), nodes_, root);
  backup_copy::Identity identity(cluster_of(nodes_), index, root);
  if (index.empty() ||
      (!is_copy && nodes_.contains(model::node_paths::kIdentities) && stored.descends_from(identity)))
    identity = stored;
  const model::Timestamp now = request_.now.value_or(model::kNoTimestamp);
  if (is_copy) identity.branch(own, now, request_.take_over);
  const bool keeps_schedule =
      !request_.copy_dir.empty() &&
      contains(split_locations(data_of(index, kLocationsNode)),
               canonical_location(files_, backup_copy::Address::parse(request_.copy_dir).directory));
  if (request_.take_over) {
    identity.take_over(now);
  } else if (is_copy && keeps_schedule) {  // check_not_shared() refuses this if it finds the original.
    identity.presume_original_lost(now);
    findings_.warnings.emplace_back(
        "scheduled copies continue in the original's directory, unless the original adds another; its "
        "checkpoints there expire only after a restore with --take-over");
  } else if (is_copy && nodes_.contains(model::node_paths::kLastCopy)) {
    findings_.warnings.emplace_back(
        "the restored cluster needs a new directory for its backup copies; only with --take-over does it "
        "continue in the original's");
  }
  identity.store_in(nodes_);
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
    primary_ = written.front();
    roots.insert(primary_);
    // Tables stay in a directory that the original's configuration no longer lists.
    std::ranges::remove_copy(roots, std::back_inserter(written), own);
  }

  // The cluster may have been a copy already.
  Locations spared;
  for (const std::string_view lines : {data_of(index, model::node_paths::kOriginalRoots),
                                       data_of(nodes_, model::node_paths::kOriginalRoots)}) {
    for (std::string& root : split_locations(lines)) spared.insert(std::move(root));
  }
  if (!request_.take_over && !spared.contains(own))
    STROM_CO_TRY(check_none_shared(shared_locations(request_.locations, spared)));
  for (const std::string& configured : request_.locations) spared.erase(configured);
  for (const std::string& configured : request_.remote_roots) {
    roots.erase(canonical_location(files_, configured));
    spared.erase(canonical_location(files_, configured));
  }
  record_identity(index, own, (is_copy && !roots.empty()) || is_at_new_endpoint(files_, nodes_));
  if (is_copy) spared.merge(STROM_CO_TRY(co_await leave_original(std::move(roots), std::move(written))));
  nodes_.erase(std::string(model::node_paths::kOriginalRoots));
  if (!spared.empty())
    nodes_[std::string(model::node_paths::kOriginalRoots)] = fmt::to_string(fmt::join(spared, "\n"));
  co_return std::vector<std::string>(spared.begin(), spared.end());
}

}  // namespace

std::vector<std::string> written_locations(const Options& options, const fs::FileSystem& files) {
  const auto roots = remote_roots(options, files);
  std::vector<std::string> locations = roots.ok() ? *roots : std::vector{files.root()};
  if (!options.get(option::kBackupDir).empty()) locations.push_back(options.get(option::kBackupDir));
  // Two clusters with one ID would expire each other's files there.
  if (const std::string& copies = options.get(option::kBackupCopyDir); !copies.empty())
    locations.push_back(backup_copy::Address::parse(copies).directory);
  for (std::string& directory : locations) directory = canonical_location(files, directory);
  for (const auto& [format, lake] : lake_locations(options, files)) locations.push_back(lake);
  return locations;
}

std::map<model::LakeFormat, std::string> lake_locations(const Options& options, const fs::FileSystem& files) {
  std::map<model::LakeFormat, std::string> locations;
  const coordinator::LakeConfig lake(options, files.root(), true);
  for (const model::LakeFormat format : {model::LakeFormat::kPaimon, model::LakeFormat::kIceberg}) {
    const std::string uri = model::setting_or(lake.catalog(format), "uri");
    const std::string warehouse = lake.location(format);
    if (!uri.empty()) {
      locations[format] =
          fmt::format("{} in the catalog {}", warehouse, redacted_value("datalake.iceberg.uri", uri));
    } else if (!warehouse.empty()) {
      locations[format] = warehouse.contains('/') ? canonical_location(files, warehouse) : warehouse;
    }
  }
  return locations;
}

Status remove_location_options(Nodes& nodes, std::string_view consequence,
                               std::vector<std::string>& warnings) {
  const auto node = nodes.find(model::node_paths::kDynamicConfig);
  if (node == nodes.end() || node->second.empty()) return {};
  auto config = STROM_TRY(model::DynamicConfig::parse_json(node->second));
  for (const auto& [key, value] : config.entries) {
    if (!is_location_option(key)) continue;
    warnings.push_back(fmt::format("the dynamic option {} describes the original cluster's storage, and {}",
                                   key, consequence));
  }
  std::erase_if(config.entries, [](const auto& entry) { return is_location_option(entry.first); });
  node->second = config.to_json();
  return {};
}

Task<Result<backup_copy::Identity>> read_identity(fs::FileSystem& files, async::EventLoop& loop,
                                                  std::string cluster) {
  const auto index = co_await read_archive(files, loop, index_path_in(files.root()));
  if (!index.ok() && index.code() != ErrorCode::kCorruptRecord) co_return index.error();
  if (index.ok() && *index) co_return backup_copy::Identity(cluster, **index, files.root());
  backup_copy::Identity unknown(cluster, {}, files.root());
  unknown.take_over(model::Timestamp(INT64_MAX));  // Any run may have been its own.
  co_return unknown;
}

Task<RootUse> probe_root(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                         std::string cluster) {
  const auto deadline = async::Deadline::after(loop, kRootProbeTimeout);
  const auto index = co_await files.read(loop, index_path_in(root), deadline);
  if (!index.ok()) co_return RootUse::kUnknown;
  if (index->has_value()) co_return RootUse::kPrimary;
  const auto marker = co_await read_marker(files, loop, root, deadline);
  if (!marker.ok()) co_return RootUse::kUnknown;
  co_return *marker == cluster ? RootUse::kSecondary : RootUse::kNone;
}

Task<Status> check_apart_from_original(fs::FileSystem& files, async::EventLoop& loop,
                                       metastore::Metastore& store, std::vector<std::string> locations) {
  const auto node = STROM_CO_TRY(co_await store.get(std::string(model::node_paths::kOriginalRoots)));
  if (!node) co_return Status();
  const Locations shared = shared_locations(locations, split_locations(as_text(node->data)));
  const std::string own = canonical_location(files, files.root());
  if (!shared.contains(own)) co_return check_none_shared(shared);
  // Only the copy's index calls this directory an original, so its files have replaced the original's.
  const auto index = STROM_CO_TRY(co_await read_archive(files, loop, index_path_in(files.root())));
  if (!index || !contains(split_locations(data_of(*index, model::node_paths::kOriginalRoots)), own))
    co_return check_none_shared(shared);
  std::vector<metastore::Operation> writes{
      metastore::Operation::remove_tree(std::string(model::node_paths::kOriginalRoots))};
  STROM_CO_TRY(co_await store.commit(std::move(writes)));
  co_return Status();
}

Task<Result<std::vector<std::string>>> separate_from_original(fs::FileSystem& files, async::EventLoop& loop,
                                                              const RestoreRequest& request, Nodes& nodes,
                                                              Findings& findings) {
  Separation separation(files, loop, request, nodes, findings);
  co_return co_await separation.run();
}

}  // namespace strom::server::backup
