#include "lake/missing_file.h"

#include <map>
#include <utility>

namespace strom::lake {

Status check_snapshot_files(Store& store, const std::vector<SnapshotFile>& files) {
  std::map<std::string, std::map<std::string, std::optional<int64_t>>> by_directory;
  for (const auto& [path, bytes] : files) {
    const size_t slash = path.rfind('/');
    by_directory[path.substr(0, slash)][path.substr(slash + 1)] = bytes;
  }
  for (auto& [directory, sizes] : by_directory) {
    for (const fs::FileEntry& entry : STROM_TRY(store.list(directory))) {
      const auto found = sizes.extract(entry.name);
      if (found.empty() || !found.mapped() || std::cmp_equal(*found.mapped(), entry.size)) continue;
      return make_error(ErrorCode::kLakeSnapshotNotExist,
                        "file {}/{} of the lake snapshot has {} bytes; expected {}", directory, entry.name,
                        entry.size, *found.mapped());
    }
    if (sizes.empty()) continue;
    return make_error(ErrorCode::kLakeSnapshotNotExist, "file {}/{} of the lake snapshot not found",
                      directory, sizes.begin()->first);
  }
  return {};
}

}  // namespace strom::lake
