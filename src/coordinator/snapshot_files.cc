#include "coordinator/snapshot_files.h"

#include <map>

namespace strom::coordinator {

async::Task<Status> check_snapshot_files(fs::FileSystem& files, async::EventLoop& loop,
                                         model::KvSnapshot snapshot) {
  std::map<std::string, std::vector<const model::KvSnapshotFile*>> by_directory;
  for (const auto* list : {&snapshot.shared, &snapshot.exclusive}) {
    for (const model::KvSnapshotFile& file : *list)
      by_directory[async::parent_path(file.path)].push_back(&file);
  }
  for (const auto& [directory, expected] : by_directory) {
    const std::vector<fs::FileEntry> entries = STROM_CO_TRY(co_await files.list(loop, directory));
    std::map<std::string, uint64_t> sizes;
    for (const fs::FileEntry& entry : entries) sizes[entry.name] = entry.size;
    for (const model::KvSnapshotFile* file : expected) {
      const auto found = sizes.find(file->remote_name());
      if (found != sizes.end() && found->second == file->size) continue;
      co_return make_error(ErrorCode::kCorruptRecord,
                           "snapshot {} of bucket {}: {} {}, expected {} bytes; check that remote.data.dir "
                           "is the same storage on all servers and that nothing else modifies it",
                           snapshot.id, snapshot.bucket, file->path,
                           found == sizes.end() ? "is missing" : fmt::format("has {} bytes", found->second),
                           file->size);
    }
  }
  co_return Status();
}

}  // namespace strom::coordinator
