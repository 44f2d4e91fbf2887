// A directory that cannot be renamed is copied whole before any of it is deleted, so the two places together
// always hold the table, and a move in either direction can follow an interrupted one. The newest version
// file is copied first and deleted last, so every part of a table shows its owner. Under the table's name, an
// incomplete part has that file staged.
#include "columnar/dropped_tables.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <ranges>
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
    const std::string from = layout_.directory(name.path);
    const std::vector<MovedFile> copied = STROM_TRY(copy_all(from, place_of(name), place_of(name)));
    const std::span files(copied);
    if (!files.empty() && files.back().version) STROM_TRY(copy(from, staged(from), files.back()));
    STROM_TRY(remove(from, {first_version(files), files.end()}));
    STROM_TRY(remove(from, {files.begin(), first_version(files)}));
    STROM_TRY(remove(staged(from), STROM_TRY(files_below(staged(from)))));
    return store_.remove_empty_directories(from);
  }

  Status move_back(const DroppedName& name) override {
    const std::string to = layout_.directory(name.path);
    STROM_TRY(copy_all(place_of(name), to, staged(to)));
    STROM_TRY(publish(name));
    return purge(name);
  }

  Status purge(const DroppedName& name) override {
    return remove(place_of(name), STROM_TRY(files_below(place_of(name))));
  }

  // The newest version comes first, and hints come last.
  Status publish(const DroppedName& name) override {
    const std::string directory = layout_.directory(name.path);
    const std::vector<MovedFile> files = STROM_TRY(files_below(staged(directory)));
    for (const MovedFile& file : std::views::reverse(files)) {
      const std::string target = directory + "/" + file.name;
      const auto content = STROM_TRY(store_.read(staged(directory) + "/" + file.name));
      if (!content || STROM_TRY(store_.create(target, *content)) || !file.version) continue;
      if (STROM_TRY(store_.read(target)) != content)
        return make_error(ErrorCode::kLakeTableAlreadyExist, "another lake table has the file {}", target);
    }
    return remove(staged(directory), files);
  }

 private:
  static std::string staged(const std::string& directory) {
    return fmt::format("{}/{}", directory, kStagedDirectory);
  }

  static std::span<const MovedFile>::iterator first_version(std::span<const MovedFile> files) {
    return std::ranges::find_if(files, [](const MovedFile& file) { return file.version.has_value(); });
  }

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

  Status copy(const std::string& from, const std::string& to, const MovedFile& file) const {
    const std::string source = from + "/" + file.name;
    const std::string target = to + "/" + file.name;
    if (file.size > kMoveChunkBytes) return copy_file(store_, store_, {source, target, file.size});
    // A worker whose round began before the drop may still expire files.
    std::optional<Buffer> content = STROM_TRY(store_.read(source));
    return content ? store_.write(target, *std::move(content)) : Status();
  }

  // The version files go to `versions`. Returns the files that `from` still has.
  Result<std::vector<MovedFile>> copy_all(const std::string& from, const std::string& to,
                                          const std::string& versions) const {
    std::map<std::string, uint64_t> present;
    for (MovedFile& file : STROM_TRY(files_below(to))) present.emplace(std::move(file.name), file.size);
    if (present.empty()) {
      STROM_TRY(store_.remove_empty_directories(to));
      if (STROM_TRY(store_.rename_directory(from, to))) return std::vector<MovedFile>();
    }
    std::vector<MovedFile> files = STROM_TRY(files_below(from));
    const std::string hidden = fmt::format("{}/", kStagedDirectory);
    std::erase_if(files, [&](const MovedFile& file) { return file.name.starts_with(hidden); });
    if (files.empty()) return files;
    const auto copy_if_missing = [&](const MovedFile& file) {
      // Only a name that is long enough for a UUID never stands for other content.
      const bool is_unique = file.name.size() - (file.name.rfind('/') + 1) >= kUuidLength;
      const auto found = present.find(file.name);
      if (is_unique && found != present.end() && found->second == file.size) return Status();
      return copy(from, file.version ? versions : to, file);
    };
    STROM_TRY(copy_if_missing(files.back()));
    STROM_TRY(for_each_file(std::span(files).first(files.size() - 1), copy_if_missing));
    return files;
  }

  Status remove(const std::string& directory, std::span<const MovedFile> files) const {
    const auto remove_file = [&](const MovedFile& file) {
      return store_.remove(directory + "/" + file.name);
    };
    STROM_TRY(for_each_file({files.begin(), first_version(files)}, remove_file));
    for (const MovedFile& file : std::span(first_version(files), files.end())) STROM_TRY(remove_file(file));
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
