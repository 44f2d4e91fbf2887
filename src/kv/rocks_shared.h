// RocksShared: what all RocksDB instances of a process share, and the options that each is opened with. Any
// thread.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <vector>

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/options.h>

#include "async/worker.h"
#include "kv/mem_table.h"
#include "kv/rocks_stores.h"

namespace strom::kv {

inline rocksdb::Slice slice_of(ByteView bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

// What a lookup needs beside its answer; used again by later ones, so there may be more values than keys.
struct LookupScratch {
  std::vector<rocksdb::Slice> keys;
  std::vector<rocksdb::PinnableSlice> values;
  std::vector<rocksdb::Status> statuses;
};

// A store, for those who see to the memory of all.
class FlushedStore {
 public:
  virtual ~FlushedStore() = default;
  // What is neither in files nor on its way there.
  virtual size_t open_bytes() const = 0;
  // Changes with each write.
  virtual uint64_t writes() const = 0;
  // Begins to bring what is open to the disk, unless enough is on its way. Never waits.
  virtual void begin_flush() = 0;
};

class RocksShared : public std::enable_shared_from_this<RocksShared> {
 public:
  RocksShared(async::Worker& pool, const RocksConfig& config);
  ~RocksShared();

  const RocksConfig& config() const { return config_; }
  // For a store; the caller adds listeners.
  rocksdb::Options options() const { return options_; }

  Stores::Memory memory() const;
  void limit_writing(int64_t bytes_per_second);

  // With the keys, and for each a value that pins nothing.
  template <class Key>
  std::unique_ptr<LookupScratch> take_scratch(std::span<const Key> keys) {
    std::unique_ptr<LookupScratch> scratch = take_scratch();
    for (const Key& key : keys) scratch->keys.push_back(slice_of(key));
    if (scratch->values.size() < keys.size()) {
      scratch->values.resize(keys.size());
      scratch->statuses.resize(keys.size());
    }
    return scratch;
  }
  void give_back(std::unique_ptr<LookupScratch> scratch);

  // --- memory for what is not in files yet
  // Open stores, which are flushed when the memory of all together is used up. By their directories.
  void add(const std::string& directory, FlushedStore& store);
  void remove(const std::string& directory);
  bool is_open(const std::string& directory);
  // Of their tables, with what cursors still read.
  const SharedCount& table_bytes() const { return table_bytes_; }
  // A store has more that is open, or less.
  void add_open_bytes(size_t more) { open_bytes_ += more; }
  void remove_open_bytes(size_t less) { open_bytes_ -= less; }
  // Lets the largest stores be flushed when it is used up. Before each write; never waits.
  void bound_memory();
  // See Stores.
  void flush_idle();
  // Twice the memory is in use: flushes don't keep up.
  bool full() const { return *table_bytes_ > 2 * config_.write_buffer_bytes; }

 private:
  struct OpenStore {
    FlushedStore* store;
    uint64_t seen = 0;  // its writes when flush_idle() looked
    bool idle = true;   // it has seen to those up to there
  };
  struct alignas(64) ScratchSlot {
    std::atomic<LookupScratch*> scratch = nullptr;  // owned
  };
  std::unique_ptr<LookupScratch> take_scratch();
  // With the slot of the calling CPU core, so that cores share neither a lock nor a cache line.
  std::unique_ptr<LookupScratch> exchange_scratch(std::unique_ptr<LookupScratch> scratch);
  void flush_largest();

  const RocksConfig config_;
  async::Worker& pool_;
  const std::shared_ptr<rocksdb::Cache> cache_;
  rocksdb::Options options_;

  std::array<ScratchSlot, 64> scratch_;

  std::mutex stores_mutex_;
  std::map<std::string, OpenStore> stores_;
  std::atomic<bool> flushing_ = false;
  const SharedCount table_bytes_ = std::make_shared<std::atomic<size_t>>();
  std::atomic<size_t> open_bytes_ = 0;
};

}  // namespace strom::kv
