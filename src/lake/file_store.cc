#include "lake/file_store.h"

#include "async/run_blocking.h"
#include "fs/limits.h"
#include "fs/uri.h"

namespace strom::lake {

FileStore::FileStore(async::Runtime& runtime, OpenObjects open_objects)
    : runtime_(runtime), open_objects_(std::move(open_objects)), local_(runtime, "/") {}

Result<fs::FileSystem*> FileStore::files_of(const std::string& path) {
  const std::string_view scheme = fs::scheme_of(path);
  if (scheme.empty() || scheme == "file") return &local_;
  const std::optional<StoreKind> kind = store_kind_of(normalize_path(path));
  if (!kind) {
    return make_error(ErrorCode::kInvalidConfig,
                      "{}: {}:// is not supported; use {}, or a directory that all machines mount", path,
                      scheme, kObjectStoreSchemes);
  }
  const std::scoped_lock lock(mutex_);
  std::unique_ptr<fs::FileSystem>& files = objects_.at(static_cast<size_t>(*kind));
  if (files == nullptr) files = STROM_TRY(open_objects_(*kind));
  return files.get();
}

template <class T, class F>
Result<T> FileStore::call(const std::string& path, F make_task) {
  // A file URI keeps its host, which the local file system checks.
  const std::string normal = fs::scheme_of(path) == "file" ? path : normalize_path(path);
  fs::FileSystem* files = STROM_TRY(files_of(normal));
  async::EventLoop& loop = runtime_.loop(0);
  return async::run_blocking(loop, [&] { return make_task(*files, loop, normal); });
}

Result<std::optional<Buffer>> FileStore::read(const std::string& path) {
  return call<std::optional<Buffer>>(path, [](fs::FileSystem& files, auto& loop, const std::string& file) {
    return files.read(loop, file);
  });
}

Result<Buffer> FileStore::read_range(const std::string& path, uint64_t offset, uint64_t length) {
  return call<Buffer>(path, [&](fs::FileSystem& files, auto& loop, const std::string& file) {
    return files.read_range(loop, file, offset, length);
  });
}

Status FileStore::write(const std::string& path, Buffer content) {
  return call<void>(path, [&](fs::FileSystem& files, auto& loop, const std::string& file) {
    return files.write(loop, file, std::move(content));
  });
}

Result<bool> FileStore::create(const std::string& path, Buffer content) {
  if (content.size() > fs::kMaxWholeReadBytes) {
    return make_error(ErrorCode::kStorage, "{} would have {} bytes, the limit is {}", path, content.size(),
                      fs::kMaxWholeReadBytes);
  }
  STROM_TRY(files_of(path));  // Invalid options have the same code as a failed probe.
  Result<bool> created = call<bool>(path, [&](fs::FileSystem& files, auto& loop, const std::string& file) {
    return files.create(loop, file, std::move(content));
  });
  if (created.code() != ErrorCode::kInvalidConfig) return created;
  // LAKE-3: the store ignores or rejects the condition.
  return make_error(ErrorCode::kLakeStorageNotConfigured,
                    "{}, so concurrent commits could overwrite each other; upgrade the store or use an "
                    "Iceberg REST catalog",
                    created.error().message);
}

Status FileStore::upload(const std::string& local_path, const std::string& path) {
  STROM_TRY(call<fs::Content>(path, [&](fs::FileSystem& files, auto& loop, const std::string& file) {
    return files.upload(loop, {local_path, file});
  }));
  return {};
}

Result<std::vector<fs::FileEntry>> FileStore::list(const std::string& directory) {
  return call<std::vector<fs::FileEntry>>(
      directory,
      [](fs::FileSystem& files, auto& loop, const std::string& name) { return files.list(loop, name); });
}

Status FileStore::remove(const std::string& path) {
  return call<void>(path, [](fs::FileSystem& files, auto& loop, const std::string& file) {
    return files.remove(loop, file);
  });
}

Result<bool> FileStore::rename_directory(const std::string& from, const std::string& to) {
  const auto source = fs::local_path(from);
  const auto target = fs::local_path(to);
  if (!source.ok() || !target.ok()) return false;
  async::Disk& disk = runtime_.disk();
  STROM_TRY(fs::make_directories(disk, async::parent_path(*target)));
  if (!disk.rename(*source, *target).ok()) return false;  // They may be on different file systems.
  for (const std::string& path : {*target, *source}) STROM_TRY(disk.sync_directory(async::parent_path(path)));
  return true;
}

Status FileStore::remove_empty_directories(const std::string& directory) {
  // Of the object stores, only Azure may have directories that outlive their files.
  const bool on_azure = store_kind_of(directory) == StoreKind::kAzure;
  if (!on_azure && !fs::local_path(directory).ok()) return {};
  std::vector<std::string> found{directory};
  for (size_t i = 0; i < found.size(); ++i) {
    for (const fs::FileEntry& entry : STROM_TRY(list(found[i]))) {
      if (entry.is_directory) found.push_back(found[i] + "/" + entry.name);
    }
  }
  for (; !found.empty(); found.pop_back()) {
    if (on_azure) {
      // An object store deletes no file that is not named here.
      STROM_TRY(call<void>(found.back(), [](fs::FileSystem& files, auto& loop, const std::string& name) {
        return files.remove_known(loop, name, {});
      }));
    } else {
      STROM_TRY(runtime_.disk().remove_if_empty(STROM_TRY(fs::local_path(found.back()))));
    }
  }
  return {};
}

int64_t FileStore::now_ms() { return runtime_.clock().wall_ms(); }

}  // namespace strom::lake
