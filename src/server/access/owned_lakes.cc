#include "server/access/owned_lakes.h"

#include <algorithm>
#include <set>

#include "base/object_stores.h"
#include "coordinator/read_nodes.h"
#include "model/lake_table_node.h"
#include "model/local_paths.h"
#include "model/node_paths.h"
#include "objectstore/s3_file_system.h"

namespace strom::server {

using async::Task;

namespace {

using OwnedPaths = std::set<std::string>;

constexpr async::Duration kOwnedListTimeout = std::chrono::seconds(10);

// Adds DATABASE/TABLE-ID if the table exists, and its lake directory if it owns one. Until its first
// snapshot, a table of another cluster may still fill that.
Task<Status> add_owned(metastore::Metastore& store, const StorageLayout& layout, model::TablePath path,
                       OwnedPaths& owned) {
  std::string text = STROM_CO_TRY(co_await coordinator::read_node(store, model::node_paths::table(path)));
  if (text.empty()) co_return Status();
  const auto table = STROM_CO_TRY(model::TableRegistration::parse_json(text));
  owned.insert(model::local_paths::table_dir(path, table.table_id));
  const std::string directory = layout.lake_directory(path, table.properties);
  if (directory.empty()) co_return Status();
  text = STROM_CO_TRY(co_await coordinator::read_node(store, model::node_paths::lake_table(table.table_id)));
  const auto node =
      text.empty() ? model::LakeTableNode() : STROM_CO_TRY(model::LakeTableNode::parse_json(text));
  if (node.latest() != nullptr && !node.is_foreign) owned.insert(directory);
  co_return Status();
}

Task<Result<OwnedPaths>> read_owned(Home& home, StorageLayout layout, ReadableData data) {
  std::vector<model::TablePath> paths;
  paths.reserve(data.tables.size());
  for (const auto& table : data.tables) paths.push_back(table->path);
  for (const std::string& database : data.databases) {
    for (std::string& name :
         STROM_CO_TRY(co_await home.metastore.children(model::node_paths::tables(database))))
      paths.push_back({database, std::move(name)});
  }
  OwnedPaths owned;
  const auto add = [&](model::TablePath path) {
    return add_owned(home.metastore, layout, std::move(path), owned);
  };
  for (Status& added : co_await async::for_each(home.loop, std::move(paths), coordinator::kNodesAtOnce, add))
    STROM_CO_TRY(std::move(added));
  co_return owned;
}

}  // namespace

Task<Result<OwnedLakes>> owned_lakes(const Services& services, const ReadableData& data,
                                     const StorageLayout& layout) {
  const auto owned_by = [&](ReadableData part) {
    return services.home(
        [layout, part = std::move(part)](Home& home) { return read_owned(home, layout, part); });
  };
  OwnedLakes lakes;
  if (data.everything) co_return lakes;
  OwnedPaths owned = STROM_CO_TRY(co_await owned_by({.tables = data.tables}));
  std::ranges::copy_if(owned, std::back_inserter(lakes.granted), is_object_uri);
  objectstore::S3FileSystem* store = services.facts().s3;
  const auto deadline = async::Deadline::after(services.loop(), kOwnedListTimeout);
  for (const std::string& database : data.databases) {
    const ReadableData one{.databases = {database}, .dropped = std::vector<std::string>()};
    std::vector<std::string> directories = layout.lake_directories(database);
    std::ranges::copy(token_scope(one, layout, RemoteLogs::kIncluded).readable,
                      std::back_inserter(directories));
    std::map<std::string, Result<std::vector<fs::FileEntry>>> listed;
    for (const std::string& directory : directories) {
      if (store == nullptr || store_kind_of(directory) != store->config().kind) continue;
      listed.emplace(directory, co_await store->list(services.loop(), directory, deadline));
    }
    // The tables are read after the listings, so a new one never counts as dropped.
    if (!listed.empty()) owned = STROM_CO_TRY(co_await owned_by(one));
    for (const auto& [directory, entries] : listed) {
      const bool is_lake = directory.ends_with('/');
      std::vector<std::string> others;
      for (const fs::FileEntry& entry : entries.ok() ? *entries : std::vector<fs::FileEntry>()) {
        if (entry.is_directory && !owned.contains((is_lake ? directory : database + "/") + entry.name))
          others.push_back(directory + "/" + entry.name);
      }
      if (is_lake && entries.ok() && others.empty()) {
        lakes.granted.push_back(directory);
      } else if (is_lake) {
        std::ranges::copy_if(owned, std::back_inserter(lakes.itemized),
                             [&](const std::string& lake) { return lake.starts_with(directory); });
      } else if (entries.ok() && lakes.dropped) {
        std::ranges::copy(others, std::back_inserter(*lakes.dropped));
      } else {
        lakes.dropped.reset();
      }
    }
  }
  co_return lakes;
}

}  // namespace strom::server
