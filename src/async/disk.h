// Disk and File: the local disk. Synchronous, since every user either runs on a Worker already (appends,
// recovery, cold reads) or asks only for what is in the page cache (File::read_cached). Implementations:
// PosixDisk; SimDisk, where a power loss drops what was not synced. Thread-safe: one Disk for the process; a
// File may be read by many threads at once, and is written by one. Errors have the code kLogStorage and name
// the path and the operating system's reason.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace strom::async {

class File {
 public:
  virtual ~File() = default;

  // Reads up to `into.size()` bytes at `offset`; fewer only at the end of the file.
  virtual Result<size_t> read(uint64_t offset, MutableBytes into) const = 0;
  // The same when all of it can be had without waiting for the disk; nothing when it can't.
  virtual std::optional<Result<size_t>> read_cached(uint64_t offset, MutableBytes into) const = 0;
  // True if all of these bytes are in the page cache. Never waits for the disk.
  virtual bool is_resident(uint64_t /*offset*/, size_t /*size*/) const { return false; }
  // The operating system's file descriptor, or -1 if there is none.
  virtual int descriptor() const { return -1; }
  // Writes all of `parts`, one after the other, at `offset`.
  virtual Status write(uint64_t offset, std::span<const ByteView> parts) = 0;
  // Cuts the file, or extends it by zeros.
  virtual Status truncate(uint64_t size) = 0;
  // Returns when everything written before is on stable storage. A failure is final: never call it again to
  // find out.
  virtual Status sync() = 0;
  virtual Result<uint64_t> size() const = 0;

  Status write(uint64_t offset, ByteView bytes) { return write(offset, std::span(&bytes, 1)); }
};

enum class OpenMode {
  kRead,       // must exist
  kReadWrite,  // must exist
  kCreate,     // read and write; made when it is not there
};

struct FileStatus {
  bool is_directory = false;
  uint64_t size = 0;        // of a file
  int64_t modified_ms = 0;  // of a file: when it was written, since the epoch
};

struct DirectoryEntry {
  std::string name;
  bool is_directory = false;
};

struct DiskSpace {
  uint64_t total_bytes = 0;  // in use or free for this user
  uint64_t free_bytes = 0;   // for this user
};

// Held while a directory is in use by this process; another process that asks gets an error.
class DirectoryLock {
 public:
  virtual ~DirectoryLock() = default;
};

class Disk {
 public:
  virtual ~Disk() = default;

  virtual Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) = 0;
  virtual Status rename(const std::string& from, const std::string& to) = 0;
  // Renames a file unless `to` exists; false if it does. The default is atomic only on a single thread.
  virtual Result<bool> rename_if_absent(const std::string& from, const std::string& to);
  // Removes a file; fine when it is not there.
  virtual Status remove(const std::string& path) = 0;
  // Removes a directory and all below it; fine when it is not there.
  virtual Status remove_all(const std::string& path) = 0;
  // Removes a directory that has nothing in it; fine when it is not there. False: there is something.
  virtual Result<bool> remove_if_empty(const std::string& path) = 0;
  virtual Status create_directories(const std::string& path) = 0;
  // Makes the creation, renaming and removal of the directory's entries durable.
  virtual Status sync_directory(const std::string& path) = 0;
  // Entries sorted by name.
  virtual Result<std::vector<DirectoryEntry>> list(const std::string& path) = 0;
  // This is also false if the disk fails or denies access. Use may_exist() where absence means a loss.
  virtual bool exists(const std::string& path) = 0;
  // Returns false only if the path is known to be absent, so the caller's next access reports a failure.
  bool may_exist(const std::string& path) {
    const auto found = status(path);
    return !found.ok() || found->has_value();
  }
  // Returns nothing only if the path is known to be absent. The file need not be readable.
  virtual Result<std::optional<FileStatus>> status(const std::string& path) = 0;
  // The same file or directory, named so that it is found from everywhere: not relative to this process.
  virtual Result<std::string> absolute(const std::string& path) = 0;
  virtual Result<DiskSpace> space(const std::string& path) = 0;
  // Takes the advisory lock of `path`, a file that is made when it is not there. kInvalidConfig: another
  // process has it.
  virtual Result<std::unique_ptr<DirectoryLock>> lock(const std::string& path) = 0;

  // File handles that the process may have, sockets included.
  virtual size_t max_handles() const = 0;
  // When a call finds no handle free, it calls `close_some`, which closes files that can be opened again, and
  // tries once more as long as that returns true. Any thread; nullptr before what it uses goes away.
  void when_out_of_handles(std::function<bool()> close_some);

  // The whole content of a small file, at most `limit` bytes.
  Result<Buffer> read_file(const std::string& path, size_t limit = 64 << 20);
  // Replaces a small file: writes `path`.tmp, syncs it, renames it over `path`, syncs the directory.
  Status replace_file(const std::string& path, ByteView content);

 protected:
  bool make_room_for_handles();

 private:
  std::mutex handles_mutex_;
  std::function<bool()> close_some_;
};

// "a/b" for ("a", "b"), with one slash between.
std::string join_path(std::string_view directory, std::string_view name);
// "a" for "a/b".
std::string parent_path(std::string_view path);

}  // namespace strom::async
