#include "iceberg/files.h"

#include <cctype>

#include "base/strings.h"

namespace strom::iceberg {
namespace {

// The start of the UUID in the names of a table's manifests: that of the table's own UUID, then a constant
// with version 8, which random UUIDs do not have.
std::string manifest_mark(std::string_view table_prefix) {
  std::string digits;
  for (const char c : table_prefix) {
    const auto byte = static_cast<unsigned char>(c);
    if (std::isxdigit(byte) != 0) digits += ascii_lower(c);
  }
  digits.resize(12, '0');
  return fmt::format("{}-{}-857a-", digits.substr(0, 8), digits.substr(8));
}

std::string marked_uuid(const std::string& mark, const std::string& random) {
  return mark + random.substr(mark.size());
}

}  // namespace

bool is_staged_name(std::string_view name, std::string_view table_prefix) {
  return name.starts_with(table_prefix) ||
         (name.ends_with(".avro") && name.contains(manifest_mark(table_prefix)));
}

StagedFiles::StagedFiles(lake::Store& store, const std::string& table_prefix)
    : store_(store),
      prefix_(table_prefix + store.uuid()),
      marked_uuid_(marked_uuid(manifest_mark(table_prefix), prefix_.substr(table_prefix.size()))) {}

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

std::string StagedFiles::new_manifest_path(const std::string& directory) {
  const std::scoped_lock lock(mutex_);
  return paths_.emplace_back(fmt::format("{}/{}-m{}.avro", directory, marked_uuid_, paths_.size()));
}

std::string StagedFiles::new_manifest_list_path(const std::string& directory, int64_t snapshot) {
  const std::scoped_lock lock(mutex_);
  return paths_.emplace_back(
      fmt::format("{}/snap-{}-{}-{}.avro", directory, snapshot, paths_.size(), marked_uuid_));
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
