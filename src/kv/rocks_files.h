// RocksFiles: the files of one store as its RocksDB sees them, made for a process with thousands of stores:
// one that nobody uses holds no file open, and opening one waits for no sync. Any thread.
//     tables      read through the process's FileCache, together with the segments of logs
//     MANIFEST    open only while something is added to it
//     write-ahead logs, OPTIONS, LOCK   there are none: nothing uses them, and the data directory has a lock
#pragma once

#include <atomic>
#include <memory>
#include <mutex>

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include "kv/mark_file.h"
#include "log/file_cache.h"

namespace strom::kv {

class RocksFiles final : public rocksdb::FileSystemWrapper {
 public:
  // `files` outlives it. `directory` is the one that RocksDB opens.
  RocksFiles(log::FileCache& files, const std::string& directory);
  const char* Name() const override { return "StromFiles"; }

  // What RocksDB writes before this need not be durable: the state is built anew when a power loss takes it.
  void sync_from_now_on() { syncs_ = true; }
  // What RocksDB has written and synced to its newest MANIFEST, whatever the disk has made of it.
  ManifestPrefix manifest() const;

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* file,
                                       rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* directory,
                                 rocksdb::IODebugContext* debug) override;
  // Less of a buffer than the 64 KiB for each such file.
  rocksdb::FileOptions OptimizeForLogWrite(const rocksdb::FileOptions& options,
                                           const rocksdb::DBOptions& store) const override;
  rocksdb::FileOptions OptimizeForManifestWrite(const rocksdb::FileOptions& options) const override;
  rocksdb::IOStatus LockFile(const std::string& path, const rocksdb::IOOptions& options,
                             rocksdb::FileLock** lock, rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus UnlockFile(rocksdb::FileLock* lock, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

 private:
  friend class AddedFile;
  friend class SyncedDirectory;
  // Opens a file; when that fails, once more after handles were made free.
  rocksdb::IOStatus with_handle(const std::string& path, const std::function<rocksdb::IOStatus()>& open);

  log::FileCache& files_;
  const std::string manifest_path_;  // up to the number; the copy in a checkpoint has another directory
  std::atomic<bool> syncs_ = false;
  mutable std::mutex manifest_mutex_;
  ManifestPrefix manifest_;
};

}  // namespace strom::kv
