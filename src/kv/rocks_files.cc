#include "kv/rocks_files.h"

#include "base/crc32c.h"

namespace strom::kv {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

namespace {

constexpr size_t kSmallBuffer = 4 << 10;

class TableFile final : public rocksdb::FSRandomAccessFile {
 public:
  TableFile(log::FileCache& files, std::string path) : files_(files), path_(std::move(path)) {}
  // RocksDB removes a table when nothing reads it any more.
  ~TableFile() override { files_.forget(path_); }

  IOStatus Read(uint64_t offset, size_t size, const IOOptions&, rocksdb::Slice* result, char* scratch,
                IODebugContext*) const override {
    const auto file = files_.open(path_);
    if (!file.ok() && !files_.disk().may_exist(path_)) return IOStatus::Corruption(path_, "is missing");
    if (!file.ok()) return IOStatus::IOError(file.error().message);
    const auto count = (*file)->read(offset, {reinterpret_cast<uint8_t*>(scratch), size});
    if (!count.ok()) return IOStatus::IOError(count.error().message);
    *result = rocksdb::Slice(scratch, *count);
    return IOStatus::OK();
  }

 private:
  log::FileCache& files_;
  const std::string path_;
};

// A write-ahead log, to which nothing is ever written.
class NoLogFile final : public rocksdb::FSWritableFile {
 public:
  using FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice&, const IOOptions&, IODebugContext*) override {
    return IOStatus::NotSupported("KV stores have no write-ahead log");
  }
  IOStatus Close(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  IOStatus Flush(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  IOStatus Sync(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return 0; }
};

}  // namespace

// A file that is seldom added to. What is added is there when it was synced; then the file is closed.
class AddedFile final : public rocksdb::FSWritableFile {
 public:
  AddedFile(RocksFiles& files, std::string path, const FileOptions& options,
            std::unique_ptr<FSWritableFile> file)
      : files_(files), path_(std::move(path)), options_(options), file_(std::move(file)) {
    const std::string& manifest = files_.manifest_path_;
    if (path_.starts_with(manifest)) written_.number = std::strtoull(&path_[manifest.size()], nullptr, 10);
  }

  using FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options, IODebugContext* debug) override {
    if (file_ == nullptr) {
      IOStatus opened = files_.ReopenWritableFile(path_, options_, &file_, debug);
      if (!opened.ok()) return opened;
    }
    written_.size += data.size();
    written_.crc32c = crc32c(as_bytes(data.ToStringView()), written_.crc32c);
    return file_->Append(data, options, debug);
  }
  IOStatus Flush(const IOOptions& options, IODebugContext* debug) override {
    return file_ == nullptr ? IOStatus::OK() : file_->Flush(options, debug);
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    if (file_ == nullptr) return IOStatus::OK();
    IOStatus synced = files_.syncs_ ? file_->Sync(options, debug) : IOStatus::OK();
    if (synced.ok()) synced = Close(options, debug);
    if (synced.ok() && written_.number != 0) {
      std::lock_guard lock(files_.manifest_mutex_);
      files_.manifest_ = written_;
    }
    return synced;
  }
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    if (file_ == nullptr) return IOStatus::OK();
    IOStatus closed = file_->Close(options, debug);
    file_.reset();
    return closed;
  }
  uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return written_.size; }

 private:
  RocksFiles& files_;
  const std::string path_;
  const FileOptions options_;
  std::unique_ptr<FSWritableFile> file_;
  ManifestPrefix written_;  // without a number for other files
};

class SyncedDirectory final : public rocksdb::FSDirectory {
 public:
  SyncedDirectory(RocksFiles& files, std::string path) : files_(files), path_(std::move(path)) {}

  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return FsyncWithDirOptions(options, debug, rocksdb::DirFsyncOptions());
  }
  IOStatus FsyncWithDirOptions(const IOOptions& options, IODebugContext* debug,
                               const rocksdb::DirFsyncOptions& reason) override {
    if (!files_.syncs_) return IOStatus::OK();
    std::unique_ptr<FSDirectory> directory;
    IOStatus opened = files_.with_handle(
        path_, [&] { return files_.target()->NewDirectory(path_, options, &directory, debug); });
    return opened.ok() ? directory->FsyncWithDirOptions(options, debug, reason) : opened;
  }
  IOStatus Close(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }

 private:
  RocksFiles& files_;
  const std::string path_;
};

RocksFiles::RocksFiles(log::FileCache& files, const std::string& directory)
    : FileSystemWrapper(rocksdb::FileSystem::Default()),
      files_(files),
      manifest_path_(directory + "/MANIFEST-") {}

ManifestPrefix RocksFiles::manifest() const {
  std::lock_guard lock(manifest_mutex_);
  return manifest_;
}

IOStatus RocksFiles::with_handle(const std::string& path, const std::function<IOStatus()>& open) {
  IOStatus opened = open();
  if (opened.ok() || opened.IsPathNotFound()) return opened;
  // The disk closes files of the cache until it has a handle for this one; then that handle is free.
  (void)files_.disk().open(path, async::OpenMode::kRead).ok();
  return open();
}

IOStatus RocksFiles::NewSequentialFile(const std::string& path, const FileOptions& options,
                                       std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                       IODebugContext* debug) {
  return with_handle(path, [&] { return target()->NewSequentialFile(path, options, file, debug); });
}

IOStatus RocksFiles::NewRandomAccessFile(const std::string& path, const FileOptions&,
                                         std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                         IODebugContext*) {
  const auto opened = files_.open(path);
  if (!opened.ok())
    return files_.disk().may_exist(path) ? IOStatus::IOError(opened.error().message)
                                         : IOStatus::PathNotFound(opened.error().message);
  *file = std::make_unique<TableFile>(files_, path);
  return IOStatus::OK();
}

IOStatus RocksFiles::NewWritableFile(const std::string& path, const FileOptions& options,
                                     std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) {
  const std::string_view name = std::string_view(path).substr(path.rfind('/') + 1);
  if (name.starts_with("OPTIONS-")) return IOStatus::NotSupported("nobody reads it");
  if (name.ends_with(".log")) {
    *file = std::make_unique<NoLogFile>();
    return IOStatus::OK();
  }
  std::unique_ptr<rocksdb::FSWritableFile> made;
  IOStatus status = with_handle(path, [&] { return target()->NewWritableFile(path, options, &made, debug); });
  if (!status.ok()) return status;
  *file = name.ends_with(".sst") ? std::move(made)
                                 : std::make_unique<AddedFile>(*this, path, options, std::move(made));
  return status;
}

IOStatus RocksFiles::ReopenWritableFile(const std::string& path, const FileOptions& options,
                                        std::unique_ptr<rocksdb::FSWritableFile>* file,
                                        IODebugContext* debug) {
  return with_handle(path, [&] { return target()->ReopenWritableFile(path, options, file, debug); });
}

IOStatus RocksFiles::NewDirectory(const std::string& path, const IOOptions&,
                                  std::unique_ptr<rocksdb::FSDirectory>* directory, IODebugContext*) {
  *directory = std::make_unique<SyncedDirectory>(*this, path);
  return IOStatus::OK();
}

FileOptions RocksFiles::OptimizeForLogWrite(const FileOptions& options,
                                            const rocksdb::DBOptions& store) const {
  FileOptions optimized = target()->OptimizeForLogWrite(options, store);
  optimized.writable_file_max_buffer_size = kSmallBuffer;
  return optimized;
}

FileOptions RocksFiles::OptimizeForManifestWrite(const FileOptions& options) const {
  FileOptions optimized = target()->OptimizeForManifestWrite(options);
  optimized.writable_file_max_buffer_size = kSmallBuffer;
  return optimized;
}

IOStatus RocksFiles::LockFile(const std::string&, const IOOptions&, rocksdb::FileLock** lock,
                              IODebugContext*) {
  *lock = new rocksdb::FileLock();
  return IOStatus::OK();
}

IOStatus RocksFiles::UnlockFile(rocksdb::FileLock* lock, const IOOptions&, IODebugContext*) {
  delete lock;
  return IOStatus::OK();
}

}  // namespace strom::kv
