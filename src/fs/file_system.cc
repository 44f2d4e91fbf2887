// The calls that every file system can answer through its other calls.
#include "fs/file_system.h"

#include <algorithm>

#include "fs/parts.h"

namespace strom::fs {

FileSystem::FileSystem() : budget_(TransferBudget::create()) {}

Result<std::unique_ptr<PartSink>> FileSystem::open_sink(async::EventLoop&, const std::string& path) {
  return make_error(ErrorCode::kStorage, "failed to write {}: its file system does not accept parts", path);
}

async::Task<Result<Slice>> FileSystem::read_into(async::EventLoop& loop, std::string path, uint64_t offset,
                                                 SharedBuffer into, async::Deadline deadline) {
  const Buffer bytes =
      STROM_CO_TRY(co_await prefetch_range(loop, std::move(path), offset, into.size(), deadline));
  std::ranges::copy(bytes, into.data());
  co_return Slice(into).sub(0, bytes.size());
}

async::Task<Result<std::vector<FileEntry>>> FileSystem::list_after(async::EventLoop& loop,
                                                                   std::string directory, std::string name,
                                                                   async::Deadline deadline) {
  std::vector<FileEntry> entries = STROM_CO_TRY(co_await list(loop, std::move(directory), deadline));
  std::erase_if(entries, [&](const FileEntry& entry) { return entry.is_directory || entry.name <= name; });
  co_return entries;
}

async::Task<Result<std::vector<FileEntry>>> FileSystem::list_tree(async::EventLoop& loop,
                                                                  std::string directory,
                                                                  async::Deadline deadline) {
  std::vector<FileEntry> files;
  std::vector<std::string> unlisted{directory};
  while (!unlisted.empty()) {
    const std::string parent = std::move(unlisted.back());
    unlisted.pop_back();
    std::vector<FileEntry> entries = STROM_CO_TRY(co_await list(loop, parent, deadline));
    for (FileEntry& entry : entries) {
      std::string path = fmt::format("{}/{}", parent, entry.name);
      if (entry.is_directory) {
        unlisted.push_back(std::move(path));
        continue;
      }
      entry.name = path.substr(directory.size() + 1);
      files.push_back(std::move(entry));
    }
  }
  std::ranges::sort(files, {}, &FileEntry::name);
  co_return files;
}

async::Task<Status> FileSystem::remove_known(async::EventLoop& loop, std::string directory,
                                             // NOLINTNEXTLINE(performance-unnecessary-value-param)
                                             std::vector<std::string>, async::Deadline deadline) {
  return remove_all(loop, std::move(directory), deadline);
}

}  // namespace strom::fs
