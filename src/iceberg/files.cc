#include "iceberg/files.h"

namespace strom::iceberg {

StagedFiles::StagedFiles(lake::Store& store, const std::string& table_prefix)
    : store_(store), prefix_(table_prefix + store.uuid()) {}

StagedFiles::~StagedFiles() {
  for (const std::string& path : paths_) {
    // The store is probably unavailable; orphan cleanup deletes the rest.
    if (!kept_.contains(path) && !store_.remove(path).ok()) break;
  }
}

std::string StagedFiles::new_path(const std::string& directory, std::string_view suffix) {
  const std::scoped_lock lock(mutex_);
  return paths_.emplace_back(fmt::format("{}/{}-{:06}{}", directory, prefix_, paths_.size(), suffix));
}

void StagedFiles::keep_only(std::set<std::string> paths) {
  const std::scoped_lock lock(mutex_);
  kept_ = std::move(paths);
}

void StagedFiles::keep_all() {
  const std::scoped_lock lock(mutex_);
  kept_.insert(paths_.begin(), paths_.end());
}

Status remove_checksum(lake::Store& store, const std::string& path) {
  if (!lake::normalize_path(path).starts_with('/')) return {};
  const std::string_view name = file_name(path);
  return store.remove(fmt::format("{}.{}.crc", path.substr(0, path.size() - name.size()), name));
}

Status remove_with_checksum(lake::Store& store, const std::string& path) {
  if (!file_name(path).starts_with("strom-")) STROM_TRY(remove_checksum(store, path));
  return store.remove(path);
}

Result<Buffer> read_existing(lake::Store& store, const std::string& path) {
  auto content = STROM_TRY(store.read(path));
  if (!content) return make_error(ErrorCode::kStorage, "file {} not found", path);
  return std::move(*content);
}

std::string_view file_name(std::string_view path) { return path.substr(path.rfind('/') + 1); }

}  // namespace strom::iceberg
