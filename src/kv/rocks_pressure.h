// WritePressure: how near a store is to taking no more writes: its tables that wait for a flush, and what
// RocksDB tells of compactions. Any thread; reading it is an atomic load. Upstream counterpart:
// kv/KvBackpressure.
#pragma once

#include <algorithm>
#include <atomic>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

namespace strom::kv {

class WritePressure final : public rocksdb::EventListener {
 public:
  // In files of level 0, which lookups have to search one by one, and in tables.
  struct Limits {
    int first_file = 8;  // from here on there is pressure
    int last_file = 20;  // from here on RocksDB would slow writes down
    int tables = 4;      // in memory, with the one that is written to
  };
  explicit WritePressure(const Limits& limits) : limits_(limits) {}

  // Whether the last write was refused.
  void set_refused(bool refused) { refused_.store(refused, std::memory_order_relaxed); }
  // That wait for their flush.
  void set_sealed(size_t tables) { sealed_ = static_cast<int>(tables), update(); }
  // RocksDB would stop writes.
  bool stopped() const { return stopped_.load(std::memory_order_relaxed); }
  float value() const {
    return refused_.load(std::memory_order_relaxed) ? 1 : behind_.load(std::memory_order_relaxed);
  }

  uint64_t file_bytes() const { return file_bytes_.load(std::memory_order_relaxed); }

  // After a new file.
  void look(rocksdb::DB& db) {
    uint64_t stopped = 0;
    std::string files;
    if (db.GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &stopped)) stopped_ = stopped > 0;
    if (db.GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &files))
      files_ = std::atoi(files.c_str());
    if (uint64_t bytes = 0; db.GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes))
      file_bytes_ = bytes;
    update();
  }
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo&) override { look(*db); }

 private:
  void update() {
    const auto share = [](int count, int from, int to) {
      return static_cast<float>(std::max(count - from, 0)) / static_cast<float>(std::max(to - from, 1));
    };
    // One table at a time is flushed while writes go on; that is no pressure.
    const float worst =
        std::max(share(files_, limits_.first_file - 1, limits_.last_file), share(sealed_, 1, limits_.tables));
    behind_ = std::min(worst, kNearlyFull);
  }

  static constexpr float kNearlyFull = 0.99F;
  const Limits limits_;
  std::atomic<int> sealed_ = 0;
  std::atomic<int> files_ = 0;
  std::atomic<uint64_t> file_bytes_ = 0;
  std::atomic<float> behind_ = 0;
  std::atomic<bool> stopped_ = false;
  std::atomic<bool> refused_ = false;
};

}  // namespace strom::kv
