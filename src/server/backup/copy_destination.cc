#include "server/backup/copy_destination.h"

#include <filesystem>

#include "backup_copy/vault.h"
#include "base/contains.h"
#include "base/data_dirs.h"
#include "base/object_stores.h"
#include "coordinator/lake/config.h"
#include "fs/uri.h"
#include "objectstore/address.h"
#include "server/backup/directory.h"

namespace strom::server::backup {

namespace {

// A server without an object store can still have its copy in one.
Result<std::string> normal_directory(const std::string& uri, const fs::FileSystem& files) {
  if (is_object_uri(uri)) return STROM_TRY(objectstore::parse_location(uri)).uri();
  if (uri.empty()) return Error{ErrorCode::kInvalidConfig, "the directory is empty"};
  return files.resolve_root(uri);
}

// Resolves the symbolic links in the part of a local path that exists.
std::string without_links(const std::string& uri) {
  const auto path = fs::local_path(uri);
  if (!path.ok()) return uri;
  std::error_code error;
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(*path, error);
  return error ? *path : resolved.string();
}

bool is_nested(std::string_view one, std::string_view other) {
  const std::string first = canonical_uri(one);
  const std::string second = canonical_uri(other);
  return backup_copy::is_within(first, second) || backup_copy::is_within(second, first);
}

}  // namespace

std::vector<std::string> warehouse_roots(const Options& options, const fs::FileSystem& files) {
  std::vector<std::string> roots;
  const coordinator::LakeConfig lake(options, files.root(), true);
  for (const model::LakeFormat format : {model::LakeFormat::kPaimon, model::LakeFormat::kIceberg}) {
    const std::string warehouse = lake.location(format);
    if (!warehouse.contains('/')) continue;  // A REST catalog may have a name here.
    const auto root = normal_directory(warehouse, files);
    if (root.ok() && !contains(roots, *root)) roots.push_back(*root);
  }
  return roots;
}

Result<std::string> copy_destination(std::string_view address, const Options& options,
                                     const fs::FileSystem& files) {
  constexpr ErrorCode kCode = ErrorCode::kInvalidConfig;
  const std::string backup = STROM_TRY(backup_root(options, files));
  if (backup.empty())
    return make_error(kCode, "a copy needs a backup; set strom.backup.dir on all servers and restart them");
  const backup_copy::Address given = backup_copy::Address::parse(address);
  STROM_TRY(given.validate());
  std::string directory = STROM_TRY(normal_directory(given.directory, files));
  std::vector<std::pair<std::string_view, std::string>> taken{{"strom.backup.dir", backup}};
  for (std::string& root : STROM_TRY(remote_roots(options, files)))
    taken.emplace_back("the remote directory", std::move(root));
  for (std::string& root : warehouse_roots(options, files))
    taken.emplace_back("the warehouse", std::move(root));
  for (const std::string& path : STROM_TRY(data_dirs(options)))
    taken.emplace_back("the data directory", STROM_TRY(files.resolve_root(path)));
  for (const auto& [what, other] : taken) {
    if (!is_nested(directory, other) && !is_nested(without_links(directory), without_links(other))) continue;
    return make_error(kCode,
                      "the copy's directory {} overlaps {} {}; a copy holds secrets and all rows, and must "
                      "outlive the original, so choose another",
                      directory, what, other);
  }
  return directory;
}

}  // namespace strom::server::backup
