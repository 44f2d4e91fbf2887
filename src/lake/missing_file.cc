#include "lake/missing_file.h"

#include <map>
#include <set>

namespace strom::lake {

Status check_snapshot_files(Store& store, const std::vector<std::string>& paths) {
  std::map<std::string, std::set<std::string>> by_directory;
  for (const std::string& path : paths) {
    const size_t slash = path.rfind('/');
    by_directory[path.substr(0, slash)].insert(path.substr(slash + 1));
  }
  for (auto& [directory, names] : by_directory) {
    const std::vector<fs::FileEntry> entries = STROM_TRY(store.list(directory));
    for (const fs::FileEntry& entry : entries) names.erase(entry.name);
    if (names.empty()) continue;
    return make_error(ErrorCode::kLakeSnapshotNotExist, "file {}/{} of the lake snapshot not found",
                      directory, *names.begin());
  }
  return {};
}

}  // namespace strom::lake
