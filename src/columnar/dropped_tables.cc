// A directory that cannot be renamed is copied whole before any of it is deleted, so the two places together
// always hold the table, and a move in either direction can follow an interrupted one. The newest version
// file is copied first and deleted last, so every part of a table shows its owner.
#include "columnar/dropped_tables.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <span>

#include "async/thread_worker.h"
#include "columnar/file_transfer.h"

namespace strom::columnar {

namespace {

constexpr size_t kMoveThreads = 8;
constexpr uint64_t kMoveChunkBytes = uint64_t{8} << 20;
constexpr size_t kUuidLength = 36;

struct MovedFile {
  std::string name;  // relative to the table's directory
  uint64_t size = 0;
  std::optional<int64_t> version = std::nullopt;
};

// Runs `work` for each file on several threads, until one call fails.
Status for_each_file(std::span<const MovedFile> files, const std::function<Status(const MovedFile&)>& work) {
  std::mutex mutex;
  Status result;
  size_t next = 0;
  const auto drain = [&] {
    std::unique_lock lock(mutex);
    while (result.ok() && next < files.size()) {
      const MovedFile& file = files[next++];
      lock.unlock();
      Status done = work(file);
      lock.lock();
      if (result.ok()) result = std::move(done);
    }
  };
  {
    async::ThreadWorker threads(kMoveThreads, "lake-move");
    for (size_t i = 0; i < kMoveThreads; ++i) threads.submit([&drain] { drain(); });
  }
  return result;
}

class DroppedDirectories final : public DroppedTables {
 public:
  DroppedDirectories(lake::Store& store, DirectoryLayout layout)
      : store_(store), layout_(std::move(layout)) {}

  Result<std::optional<Moved>> find(const DroppedName& name) override {
    return STROM_TRY(store_.list(place_of(name))).empty() ? std::nullopt : std::optional(Moved());
  }

  Status move_away(const DroppedName& name) override {
    return move(layout_.directory(name.path), place_of(name));
  }

  Status move_back(const DroppedName& name) override {
    return move(place_of(name), layout_.directory(name.path));
  }

  Status purge(const DroppedName& name) override {
    return remove(place_of(name), STROM_TRY(files_below(place_of(name))));
  }

 private:
  std::string place_of(const DroppedName& name) const {
    return fmt::format("{}/.dropped/{}", layout_.warehouse, name.key);
  }

  // The version files come last, in ascending order.
  Result<std::vector<MovedFile>> files_below(const std::string& directory) const {
    std::vector<MovedFile> files;
    for (std::vector<std::string> pending{""}; !pending.empty();) {
      const std::string parent = std::move(pending.back());
      pending.pop_back();
      const std::vector<fs::FileEntry> entries = STROM_TRY(store_.list(directory + parent));
      for (const fs::FileEntry& entry : entries) {
        const std::string name = parent + "/" + entry.name;
        if (entry.is_directory) {
          pending.push_back(name);
        } else {
          files.push_back({name.substr(1), entry.size, layout_.version(std::string_view(name).substr(1))});
        }
      }
    }
    std::ranges::sort(files, {}, &MovedFile::version);
    return files;
  }

  Status copy(const std::string& from, const std::string& to, uint64_t size) const {
    if (size <= kMoveChunkBytes) {
      // A worker whose round began before the drop may still expire files.
      std::optional<Buffer> content = STROM_TRY(store_.read(from));
      return content ? store_.write(to, *std::move(content)) : Status();
    }
    return copy_file(store_, store_, {from, to, size});
  }

  Status move(const std::string& from, const std::string& to) const {
    std::map<std::string, uint64_t> present;
    for (MovedFile& file : STROM_TRY(files_below(to))) present.emplace(std::move(file.name), file.size);
    if (present.empty()) {
      STROM_TRY(store_.remove_empty_directories(to));
      if (STROM_TRY(store_.rename_directory(from, to))) return {};
    }
    const std::vector<MovedFile> files = STROM_TRY(files_below(from));
    if (files.empty()) return store_.remove_empty_directories(from);
    const auto copy_if_missing = [&](const MovedFile& file) {
      // Only a name that is long enough for a UUID never stands for other content.
      const bool is_unique = file.name.size() - (file.name.rfind('/') + 1) >= kUuidLength;
      const auto found = present.find(file.name);
      if (is_unique && found != present.end() && found->second == file.size) return Status();
      return copy(from + "/" + file.name, to + "/" + file.name, file.size);
    };
    STROM_TRY(copy_if_missing(files.back()));
    STROM_TRY(for_each_file(std::span(files).first(files.size() - 1), copy_if_missing));
    return remove(from, files);
  }

  Status remove(const std::string& directory, const std::vector<MovedFile>& files) const {
    const auto remove_file = [&](const MovedFile& file) {
      return store_.remove(directory + "/" + file.name);
    };
    const auto versions =
        std::ranges::find_if(files, [](const auto& file) { return file.version.has_value(); });
    STROM_TRY(for_each_file({files.begin(), versions}, remove_file));
    for (const MovedFile& file : std::span(versions, files.end())) STROM_TRY(remove_file(file));
    return store_.remove_empty_directories(directory);
  }

  lake::Store& store_;
  const DirectoryLayout layout_;
};

}  // namespace

std::unique_ptr<DroppedTables> open_dropped_directories(lake::Store& store, DirectoryLayout layout) {
  return std::make_unique<DroppedDirectories>(store, std::move(layout));
}

}  // namespace strom::columnar
