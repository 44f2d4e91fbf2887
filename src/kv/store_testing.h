// Support for tests that use stores: a place with stores in memory or in RocksDB that can be killed at each
// step of a flush, and a changelog that says what a store must hold at each offset.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "async/runtime_testing.h"
#include "async/thread_worker.h"
#include "kv/rocks_stores.h"
#include "kv/store.h"

namespace strom::kv::testing {

inline constexpr model::Offset kNoEnd{INT64_MAX};

// A disk that tells of each replacement of a mark, which is where a flush begins and ends.
class WatchedDisk final : public async::Disk {
 public:
  explicit WatchedDisk(async::Disk& disk) : disk_(disk) {}
  // Called with the path of the mark before and after its replacement, on the thread that does it. An error
  // before it fails the replacement.
  using Watcher = std::function<Status(const std::string& path, bool done)>;
  void watch_marks(Watcher watcher);

  Result<std::unique_ptr<async::File>> open(const std::string& path, async::OpenMode mode) override {
    return disk_.open(path, mode);
  }
  Status rename(const std::string& from, const std::string& to) override;
  Status remove(const std::string& path) override { return disk_.remove(path); }
  Status remove_all(const std::string& path) override { return disk_.remove_all(path); }
  Result<bool> remove_if_empty(const std::string& path) override { return disk_.remove_if_empty(path); }
  Status create_directories(const std::string& path) override { return disk_.create_directories(path); }
  Status sync_directory(const std::string& path) override { return disk_.sync_directory(path); }
  Result<std::vector<async::DirectoryEntry>> list(const std::string& path) override {
    return disk_.list(path);
  }
  bool exists(const std::string& path) override { return disk_.exists(path); }
  Result<std::optional<async::FileStatus>> status(const std::string& path) override {
    return disk_.status(path);
  }
  Result<async::DiskSpace> space(const std::string& path) override { return disk_.space(path); }
  Result<std::unique_ptr<async::DirectoryLock>> lock(const std::string& path) override {
    return disk_.lock(path);
  }
  Result<std::string> absolute(const std::string& path) override { return disk_.absolute(path); }
  size_t max_handles() const override { return disk_.max_handles(); }

 private:
  async::Disk& disk_;
  std::mutex mutex_;
  Watcher watcher_;
};

// kind: "rocksdb" or "memory".
class StoreSite {
 public:
  explicit StoreSite(const std::string& kind, const RocksConfig& config = small_buffers());
  ~StoreSite();
  static RocksConfig small_buffers();

  std::string path(std::string_view name = "kv-0") { return async::join_path(runtime_->directory(), name); }
  // Which must work.
  std::unique_ptr<Store> open(std::string_view name = "kv-0", model::Offset log_end = kNoEnd);
  // What a kill would leave now, or in a moment, when RocksDB merges files.
  void copy(const std::string& from, const std::string& to);

  // Another process: nothing is cached.
  void restart();

  WatchedDisk& disk() { return disk_; }
  Stores& stores() { return *stores_; }

 private:
  using Files = std::map<std::string, Buffer>;  // by their paths below a directory
  Files read_files(const std::string& directory);

  const std::string kind_;
  const RocksConfig config_;
  std::unique_ptr<async::TestRuntime> runtime_;
  WatchedDisk disk_;
  log::FileCache files_{disk_, 64};
  async::ThreadWorker pool_;
  std::unique_ptr<Stores> stores_;
};

// One change at each offset, of a few hundred keys; some remove their key.
class Changelog {
 public:
  using Rows = std::map<std::string, std::string>;

  explicit Changelog(size_t value_bytes = 20) : value_bytes_(value_bytes) {}
  // What a store holds that has applied all changes below `end`.
  Rows rows(int64_t end) const;
  StateMark mark(int64_t end) const;
  // Applies [from, end) in writes of ten changes, as fast as the store takes them.
  Status apply(Store& store, int64_t from, int64_t end) const;
  // Reads the store, applies what it lacks of [0, end), and compares it.
  Status recover(Store& store, int64_t end) const;

 private:
  std::string key(int64_t offset) const;
  std::optional<std::string> value(int64_t offset) const;
  size_t value_bytes_;
};

// In one write, whose memory is gone but for what the store keeps.
Status apply(Store& store, std::span<const StoreChange> changes, const StateMark& mark);

// Like a lookup: first what needs no disk.
StoredValues read(const Store& store, std::span<const HashedKey> keys);

Result<Changelog::Rows> rows_of(Store& store);

}  // namespace strom::kv::testing
