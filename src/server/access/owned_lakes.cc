#include "server/access/owned_lakes.h"

#include <algorithm>
#include <set>

#include "base/object_stores.h"
#include "coordinator/lake/rules.h"
#include "coordinator/read_nodes.h"
#include "model/node_paths.h"
#include "s3/s3_file_system.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kWarehouseListTimeout = std::chrono::seconds(5);

// Returns an empty string unless the table exists and owns a lake directory.
Task<Result<std::string>> read_owned_lake(metastore::Metastore& store, const StorageLayout& layout,
                                          model::TablePath path) {
  std::string text = STROM_CO_TRY(co_await coordinator::read_node(store, model::node_paths::table(path)));
  if (text.empty()) co_return text;
  const auto table = STROM_CO_TRY(model::TableRegistration::parse_json(text));
  std::string directory = layout.lake_directory(path, table.properties);
  if (directory.empty()) co_return directory;
  text = STROM_CO_TRY(co_await coordinator::read_node(store, model::node_paths::lake_table(table.table_id)));
  std::optional<model::LakeTableNode> node;
  if (!text.empty()) node = STROM_CO_TRY(model::LakeTableNode::parse_json(text));
  co_return coordinator::owns_lake(table.properties, node) ? directory : "";
}

Task<Result<std::set<std::string>>> read_owned_lakes(metastore::Metastore& store, async::EventLoop& loop,
                                                     StorageLayout layout, ReadableData data) {
  std::vector<model::TablePath> paths;
  paths.reserve(data.tables.size());
  for (const auto& table : data.tables) paths.push_back(table->path);
  for (const std::string& database : data.databases) {
    for (std::string& name : STROM_CO_TRY(co_await store.children(model::node_paths::tables(database))))
      paths.push_back({database, std::move(name)});
  }
  const auto read = [&](model::TablePath path) { return read_owned_lake(store, layout, std::move(path)); };
  std::set<std::string> directories;
  for (auto& found : co_await async::for_each(loop, std::move(paths), coordinator::kNodesAtOnce, read))
    directories.insert(STROM_CO_TRY(std::move(found)));
  directories.erase("");
  co_return directories;
}

}  // namespace

Task<Result<OwnedLakes>> owned_lakes(const Services& services, const ReadableData& data,
                                     const StorageLayout& layout) {
  const auto lakes_of = [&](ReadableData part) {
    return services.home([layout, part = std::move(part)](Home& home) {
      return read_owned_lakes(home.metastore, home.loop, layout, part);
    });
  };
  OwnedLakes lakes;
  if (data.everything) co_return lakes;
  std::set<std::string> owned = STROM_CO_TRY(co_await lakes_of({.tables = data.tables}));
  lakes.granted.assign(owned.begin(), owned.end());
  s3::S3FileSystem* store = services.facts().s3;
  const auto deadline = async::Deadline::after(services.loop(), kWarehouseListTimeout);
  for (const std::string& database : data.databases) {
    for (const std::string& directory : layout.lake_directories(database)) {
      if (store == nullptr || store_kind_of(directory) != store->config().kind) continue;
      const auto entries = co_await store->list(services.loop(), directory, deadline);
      if (!entries.ok() || !entries->empty())
        owned = STROM_CO_TRY(co_await lakes_of({.databases = {database}}));
      const auto is_owned = [&](const fs::FileEntry& entry) {
        return !entry.is_directory || owned.contains(directory + entry.name);
      };
      if (entries.ok() && std::ranges::all_of(*entries, is_owned)) {
        lakes.granted.push_back(directory);
      } else {
        std::ranges::copy_if(owned, std::back_inserter(lakes.itemized),
                             [&](const std::string& one) { return one.starts_with(directory); });
      }
    }
  }
  co_return lakes;
}

}  // namespace strom::server
