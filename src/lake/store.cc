#include "lake/store.h"

#include "base/object_stores.h"
#include "base/uuid.h"
#include "fs/uri.h"

namespace strom::lake {

std::string Store::uuid() {
  const uint64_t high = random();
  return make_uuid(high, random());
}

Status remove_all(Store& store, const std::string& directory, const std::string& last) {
  for (std::vector<std::string> pending{directory}; !pending.empty();) {
    const std::string parent = std::move(pending.back());
    pending.pop_back();
    const std::vector<fs::FileEntry> entries = STROM_TRY(store.list(parent));
    for (const fs::FileEntry& entry : entries) {
      std::string path = parent + "/" + entry.name;
      if (entry.is_directory) {
        pending.push_back(std::move(path));
      } else if (path != last) {
        STROM_TRY(store.remove(path));
      }
    }
  }
  STROM_TRY(store.remove(last));
  return store.remove_empty_directories(directory);
}

std::string normalize_path(std::string_view path) {
  const std::string_view scheme = fs::scheme_of(path);
  std::string normal;
  if (!scheme.empty()) path.remove_prefix(scheme.size() + 1);
  if (scheme == "s3n") {
    normal = "s3:/";
  } else if (!scheme.empty() && scheme != "file") {
    normal = std::string(scheme) + ":/";
  }
  const size_t prefix = normal.size();
  for (const char c : path) {
    if (c != '/' || normal.size() == prefix || normal.back() != '/') normal += c;
  }
  if (normal.size() > prefix + 1 && normal.back() == '/') normal.pop_back();
  return canonical_uri(normal);
}

}  // namespace strom::lake
