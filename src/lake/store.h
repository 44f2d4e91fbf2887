// Store: the files of a warehouse, local or in an object store, through blocking calls. Paths are URIs or
// absolute paths. Errors are those of fs::FileSystem: after a failed change, its outcome is
// unknown. Any thread except an event loop.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "fs/file_system.h"

namespace strom::lake {

class CachingStore;

class Store {
 public:
  virtual ~Store() = default;

  // A whole file of at most 64 MiB; nullopt if it does not exist.
  virtual Result<std::optional<Buffer>> read(const std::string& path) = 0;
  // Shorter than `length` only at the end of the file. A missing file is an error.
  virtual Result<Buffer> read_range(const std::string& path, uint64_t offset, uint64_t length) = 0;
  // Creates or replaces a file, atomically and durably.
  virtual Status write(const std::string& path, Buffer content) = 0;
  // The same unless the file exists: the compare-and-swap of a file catalog. A retried request can find its
  // own file and return false, so compare the content before concluding that another writer won.
  // kLakeStorageNotConfigured if the store ignores the condition.
  virtual Result<bool> create(const std::string& path, Buffer content) = 0;
  // Like write(), with the content of a local file.
  virtual Status upload(const std::string& local_path, const std::string& path) = 0;
  // The entries directly below, by name; none if the directory does not exist.
  virtual Result<std::vector<fs::FileEntry>> list(const std::string& directory) = 0;
  // Succeeds if the file does not exist.
  virtual Status remove(const std::string& path) = 0;
  // Renames a directory atomically and durably. False if the store cannot do that, or not for these two.
  virtual Result<bool> rename_directory(const std::string& /*from*/, const std::string& /*to*/) {
    return false;
  }
  // Removes the directories without files at and below `directory`. An object store has none.
  virtual Status remove_empty_directories(const std::string& /*directory*/) { return {}; }

  // Null unless this is the view that queries have (caching_store.h).
  virtual CachingStore* caching() { return nullptr; }

  // Milliseconds since the epoch.
  virtual int64_t now_ms() = 0;
  // For file names and snapshot IDs.
  virtual uint64_t random() = 0;
  std::string uuid();
};

// Removes all files below a directory. `last` is the path of one of them, which goes after the others.
Status remove_all(Store& store, const std::string& directory, const std::string& last);

// One spelling per file, for comparing paths: `/path`, or a URI with its store's first scheme, without
// repeated or trailing slashes.
std::string normalize_path(std::string_view path);

}  // namespace strom::lake
