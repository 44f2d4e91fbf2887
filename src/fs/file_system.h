// FileSystem: where cold data and snapshots live: a directory that all servers and clients reach, or an
// object store. Files are written whole and never changed. Paths are URIs, as Fluss writes them into its
// documents; one without a scheme is local. Calls wait on a pool, not on the loop that makes them. Any loop.
// Implementations: LocalFileSystem, objectstore::S3FileSystem. Upstream counterpart: fs/FileSystem.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "async/deadline.h"
#include "async/runtime.h"
#include "async/task.h"
#include "base/bytes.h"
#include "base/result.h"

namespace strom::fs {

class PartSink;
class TransferBudget;

inline constexpr size_t kListingPageFiles = 1000;

struct FileEntry {
  std::string name;
  uint64_t size = 0;  // of a file
  bool is_directory = false;
  int64_t modified_ms = 0;  // of a file: when it was written, since the epoch, by the store's clock
  uint64_t etag_hash = 0;   // of a file: a hash of its ETag, or 0 if the store has none
  // Ignores the modification time and the ETag.
  friend bool operator==(const FileEntry& a, const FileEntry& b) {
    return a.name == b.name && a.size == b.size && a.is_directory == b.is_directory;
  }
};

struct Copy {
  std::string from;
  std::string to;
};
// What went through a copy.
struct Content {
  uint64_t size = 0;
  uint32_t crc32c = 0;
  friend bool operator==(const Content&, const Content&) = default;
};

// Temporary credentials for clients, as GET_FILESYSTEM_SECURITY_TOKEN returns them.
struct AccessToken {
  std::string scheme = "file";
  std::string token;  // empty if clients need none
  std::optional<int64_t> expires_ms;
  std::vector<std::pair<std::string, std::string>> settings;  // for the client's file system
};

// What a token lets one principal read. Directories are URIs; those outside the object store are ignored.
struct TokenScope {
  std::string principal;
  std::vector<std::string> readable;  // files below these can be read
  std::vector<std::string> listable;  // and below these, listed too
};

class FileSystem {
 public:
  FileSystem();
  virtual ~FileSystem() = default;

  // The memory of its transfers (fs/transfer_budget.h); never null. It starts with a budget of its own.
  const std::shared_ptr<TransferBudget>& budget() const { return budget_; }
  // Shares a budget with other file systems. Call it before any transfer, and before wrapping this one.
  virtual void use_budget(std::shared_ptr<TransferBudget> budget) { budget_ = std::move(budget); }

  // The directory that it was opened for, as all servers and clients find it: absolute, without a slash at
  // the end.
  virtual const std::string& root() const = 0;

  // Another root directory in the form of root(). kInvalidConfig: this file system cannot reach it.
  virtual Result<std::string> resolve_root(const std::string& uri) const = 0;

  // Errors of all calls name the path and the reason: kRequestTimeOut if the store is unavailable or the
  // deadline passed (see is_transient), else kStorage, also when the deadline's owner stopped the call. A
  // change that failed may still take effect, even after the call has returned. Directories are created as
  // needed.

  // Returns when the file is there as a whole and survives a power loss; nobody sees a part of it.
  virtual async::Task<Status> write(async::EventLoop& loop, std::string path, Buffer content,
                                    async::Deadline deadline = {}) = 0;
  // The same for a small file whose path never gets other content, so that a slow attempt can be repeated
  // while it is still running.
  virtual async::Task<Status> write_immutable(async::EventLoop& loop, std::string path, Buffer content,
                                              async::Deadline deadline) {
    return write(loop, std::move(path), std::move(content), deadline);
  }
  // Like write_immutable(), without copying the bytes or computing their checksum again.
  virtual async::Task<Status> write_shared(async::EventLoop& loop, std::string path, Slice content,
                                           uint32_t /*crc32c*/, async::Deadline deadline) {
    return write_immutable(loop, std::move(path), Buffer(content.view().begin(), content.view().end()),
                           deadline);
  }
  // Like write(), unless the file exists. Of concurrent calls for one path, exactly one returns true.
  virtual async::Task<Result<bool>> create(async::EventLoop& loop, std::string path, Buffer content,
                                           async::Deadline deadline = {}) = 0;
  // Like write(), with a local file's content.
  virtual async::Task<Result<Content>> upload(async::EventLoop& loop, Copy copy,
                                              async::Deadline deadline = {}) = 0;
  // A new file for copy_parts() in fs/parts.h. A wrapper that checks writes does not support this.
  virtual Result<std::unique_ptr<PartSink>> open_sink(async::EventLoop& loop, const std::string& path);
  // Makes a local file, which survives a power loss.
  virtual async::Task<Result<Content>> download(async::EventLoop& loop, Copy copy,
                                                async::Deadline deadline = {}) = 0;
  // Reads a whole file of at most 1 GiB; nullopt if it does not exist.
  virtual async::Task<Result<std::optional<Buffer>>> read(async::EventLoop& loop, std::string path,
                                                          async::Deadline deadline = {}) = 0;
  // `length` bytes at `offset`; fewer only at the end of the file, none beyond it. A missing file is an
  // error with Cause::kNotFound, as in download().
  virtual async::Task<Result<Buffer>> read_range(async::EventLoop& loop, std::string path, uint64_t offset,
                                                 uint64_t length, async::Deadline deadline = {}) = 0;
  // Like read_range(), for bytes that no reader is waiting for yet. It leaves connections to the other calls,
  // and yields first when the store throttles.
  virtual async::Task<Result<Buffer>> prefetch_range(async::EventLoop& loop, std::string path,
                                                     uint64_t offset, uint64_t length,
                                                     async::Deadline deadline = {}) {
    return read_range(loop, std::move(path), offset, length, deadline);
  }
  // Like prefetch_range(), into a buffer of the range's length. Returns the part that was filled. After an
  // error the buffer must be dropped, because an abandoned read may still write to it.
  virtual async::Task<Result<Slice>> read_into(async::EventLoop& loop, std::string path, uint64_t offset,
                                               SharedBuffer into, async::Deadline deadline = {});
  // The entries directly below, by name; none when there is no such directory. An object store has no empty
  // directories.
  virtual async::Task<Result<std::vector<FileEntry>>> list(async::EventLoop& loop, std::string directory,
                                                           async::Deadline deadline = {}) = 0;
  // The entries of list() that are files and whose names sort after `name`. An object store skips the earlier
  // keys, including the delete markers of a versioned bucket.
  virtual async::Task<Result<std::vector<FileEntry>>> list_after(async::EventLoop& loop,
                                                                 std::string directory, std::string name,
                                                                 async::Deadline deadline = {});
  // The files at any depth below `directory`, named and sorted by their relative paths. An object store takes
  // one request per kListingPageFiles.
  virtual async::Task<Result<std::vector<FileEntry>>> list_tree(async::EventLoop& loop, std::string directory,
                                                                async::Deadline deadline = {});
  // Fine when it is not there.
  virtual async::Task<Status> remove(async::EventLoop& loop, std::string path,
                                     async::Deadline deadline = {}) = 0;
  virtual async::Task<Status> remove_all(async::EventLoop& loop, std::string directory,
                                         async::Deadline deadline = {}) = 0;
  // Like remove_all(), for a directory that should hold no files but `names`. An object store deletes those
  // without a listing, and so may keep others.
  virtual async::Task<Status> remove_known(async::EventLoop& loop, std::string directory,
                                           std::vector<std::string> names, async::Deadline deadline = {});
  // Room for new files in `directory`, which need not exist yet; UINT64_MAX when there is no limit.
  virtual async::Task<Result<uint64_t>> free_bytes(async::EventLoop& loop, std::string directory) = 0;

  // Checks the configuration against the store. The error names the option to correct.
  virtual async::Task<Status> verify(async::EventLoop&) { co_return Status(); }
  // Lets a client read the configured root directories and the given ones.
  virtual async::Task<Result<AccessToken>> access_token(async::EventLoop&, std::vector<std::string>) {
    co_return AccessToken();
  }
  // Whether a token can be restricted to `scope`, which fails if it has too many directories.
  virtual bool can_scope(const TokenScope&) const { return true; }
  // A read-only token for nothing but `scope`.
  virtual async::Task<Result<AccessToken>> scoped_token(async::EventLoop&, TokenScope) {
    co_return AccessToken();
  }
  // Cancels the running and all later requests to an object store. Any thread.
  virtual void shutdown() {}

 private:
  std::shared_ptr<TransferBudget> budget_;
};

// Whether the same call may succeed later without a change of configuration.
inline bool is_transient(const Error& error) { return error.code == ErrorCode::kRequestTimeOut; }
// Whether a failed read says nothing about the file, which must then not be given up as lost. Only two errors
// prove a loss: the store has reported the file as absent, or its content was read and is corrupt.
inline bool may_be_intact(const Error& error) {
  return error.cause != Cause::kNotFound && error.code != ErrorCode::kCorruptRecord;
}

// Size and checksum of a local file. Blocks. kLogStorage.
Result<Content> content_of(async::Disk& disk, const std::string& path);

// For `root`, the value of remote.data.dir: a path, or a URI with the scheme `file`. kInvalidConfig: another
// scheme. `runtime` outlives the file system.
Result<std::unique_ptr<FileSystem>> open_file_system(async::Runtime& runtime, const std::string& root);

}  // namespace strom::fs
