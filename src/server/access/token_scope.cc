#include "server/access/token_scope.h"

#include <algorithm>

#include "base/object_stores.h"
#include "model/lake_path.h"
#include "model/local_paths.h"
#include "model/remote_paths.h"
#include "objectstore/address.h"
#include "objectstore/session_policy.h"

namespace strom::server {

using model::LakeFormat;

namespace {

bool is_within(const std::string& inner, const std::string& outer) {
  const auto a = objectstore::parse_location(inner);
  const auto b = objectstore::parse_location(outer);
  return a.ok() && b.ok() && store_kind_of(inner) == store_kind_of(outer) && a->bucket == b->bucket &&
         a->prefix().starts_with(b->prefix());
}

// If a warehouse is remote.data.dir itself, the Iceberg database `log` has the directory of all remote logs.
bool overlaps_other_data(const std::string& directory, const std::string& warehouse,
                         const StorageLayout& layout) {
  std::vector<std::string> others;
  for (const std::string& root : layout.roots) {
    for (const char* name : {"/log", "/kv", "/lake", "/lease", "/producers", "/wal"})
      others.push_back(root + name);
  }
  others.insert(others.end(), {layout.paimon_warehouse, layout.iceberg_warehouse});
  return std::ranges::any_of(others, [&](const std::string& other) {
    return is_within(other, directory) || (is_within(directory, other) && !is_within(warehouse, other));
  });
}

// `table` is empty for the whole database.
std::string lake_directory_named(const StorageLayout& layout, LakeFormat format,
                                 const model::TablePath& path) {
  const bool paimon = format == LakeFormat::kPaimon;
  const std::string& warehouse = paimon ? layout.paimon_warehouse : layout.iceberg_warehouse;
  if (warehouse.empty() || (!paimon && format != LakeFormat::kIceberg)) return "";
  std::string directory =
      fmt::format("{}/{}{}/{}", warehouse, path.database, paimon ? ".db" : "", path.table);
  return overlaps_other_data(directory, warehouse, layout) ? "" : directory;
}

std::string directory_warehouse(const coordinator::LakeConfig& lake, LakeFormat format,
                                std::string_view type_key, std::string_view type) {
  const model::Properties catalog = lake.catalog(format);
  const std::string* found = catalog.find(type_key);
  const bool used = lake.cluster_format().empty() || lake.cluster_format() == to_string(format);
  return used && found != nullptr && *found == type ? lake.location(format) : "";
}

}  // namespace

StorageLayout StorageLayout::of(std::vector<std::string> roots, const coordinator::LakeConfig& lake) {
  if (!lake.unavailable().empty()) return {std::move(roots)};
  return {std::move(roots), directory_warehouse(lake, LakeFormat::kPaimon, "metastore", "filesystem"),
          directory_warehouse(lake, LakeFormat::kIceberg, "type", "hadoop")};
}

bool StorageLayout::covers(const std::string& directory) const {
  const auto contains_it = [&](const std::string& outer) { return is_within(directory, outer); };
  return std::ranges::any_of(roots, contains_it) || contains_it(paimon_warehouse) ||
         contains_it(iceberg_warehouse);
}

std::string StorageLayout::lake_directory(const model::TablePath& table,
                                          const model::Properties& properties) const {
  const auto options = model::TableOptions::parse(properties);
  const auto format = options.ok() ? options->lake_format : std::nullopt;
  if (!format || !properties.contains(model::kLakeEnabledKey)) return "";
  return lake_directory_named(*this, *format, model::lake_path(table, properties));
}

std::vector<std::string> StorageLayout::lake_directories(const std::string& database) const {
  if (model::invalid_name_reason(database)) return {};
  std::vector directories{lake_directory_named(*this, LakeFormat::kPaimon, {database, ""}),
                          lake_directory_named(*this, LakeFormat::kIceberg, {database, ""})};
  std::erase(directories, "");
  return directories;
}

fs::TokenScope token_scope(const ReadableData& data, const StorageLayout& layout, RemoteLogs logs) {
  fs::TokenScope scope;
  if (data.everything) {
    scope.listable = layout.roots;
    scope.listable.insert(scope.listable.end(), {layout.paimon_warehouse, layout.iceberg_warehouse});
    return scope;
  }
  const auto add = [&](const std::string& directory, bool has_snapshots) {
    for (const std::string& root : layout.roots) {
      if (logs == RemoteLogs::kIncluded) scope.readable.push_back(fmt::format("{}/log/{}", root, directory));
      if (has_snapshots) scope.readable.push_back(fmt::format("{}/kv/{}", root, directory));
    }
  };
  for (const std::string& database : data.databases) {
    if (model::invalid_name_reason(database)) continue;  // no such database can exist
    add(database, true);
  }
  for (const auto& table : data.tables) {
    // With the ID, because a pattern for any ID of table `t` would also match table `t-1`.
    add(model::local_paths::table_dir(table->path, table->table_id), table->has_primary_key());
  }
  for (const std::string& directory : data.dropped.value_or(std::vector<std::string>())) {
    if (std::ranges::any_of(scope.readable, [&](const auto& outer) { return is_within(directory, outer); }))
      scope.readable.push_back(objectstore::denied_keys(directory));
  }
  for (const std::string& root : layout.roots) {
    if (!data.dropped && !data.databases.empty())
      scope.readable.push_back(
          objectstore::denied_keys(root + "/kv", model::remote_paths::kSnapshotDocument));
  }
  scope.listable = data.lakes;
  return scope;
}

}  // namespace strom::server
