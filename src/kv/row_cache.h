// RowCache: the rows of a shard's states that were written or read last, in a bounded piece of memory, so
// that a lookup, or a put that needs the old row, is one look into a hash table instead of a search through
// RocksDB. CachedRows: those of one state. Written through: it never has what the store does not have. Pure.
// Lives on: the shard. Upstream has no counterpart.
//
// Rows lie in the order in which they came, and leave in this order, all at once and without a look at them.
// One that is written or read while it is old comes anew, behind the newest; a younger one is changed in
// place.
//     |- old: an eighth -|- changed in place -|
//   begin               old_                 end
#pragma once

#include <memory>
#include <optional>
#include <span>

#include "kv/key_filter.h"
#include "kv/key_index.h"
#include "kv/row_cache_pool.h"
#include "kv/row_ring.h"
#include "kv/store.h"

namespace strom::kv {

struct CachedRow;

class RowCache {
 public:
  // Bytes with all that the cache needs beside the rows. More than some gigabytes are not used.
  explicit RowCache(size_t max_bytes) : max_bytes_(max_bytes) {}
  // With as much memory as it can borrow.
  explicit RowCache(std::shared_ptr<RowCachePool> pool)
      : pool_(std::move(pool)), max_bytes_(pool_->minimum()), rebalance_at_(0) {}
  RowCache(const RowCache&) = delete;
  RowCache& operator=(const RowCache&) = delete;

  size_t bytes() const { return ring_.bytes() + index_.bytes() + filter_bytes_; }
  // Borrows from the pool or gives back to it. Writes do so themselves; call it periodically for idle shards.
  void rebalance();

 private:
  friend class CachedRows;
  static constexpr size_t kIndexTables = 64;
  using Index = KeyIndex<kIndexTables>;
  struct Key {
    Key(uint64_t its_state, const HashedKey& key)
        : state(its_state), bytes(key.bytes), hash(key.hash_within(its_state)) {}
    uint64_t state;
    ByteView bytes;
    uint64_t hash;
  };
  CachedRow& row_at(uint32_t place) const;
  bool is_old(uint32_t place) const;
  Index::Entry* find(const Key& key);
  // Returns whether the key is new here.
  bool set(const Key& key, std::optional<ByteView> value);
  void make_room();
  size_t filter_room() const;

  const std::shared_ptr<RowCachePool> pool_;  // null: the size is fixed
  size_t max_bytes_;
  RowRing::Place rebalance_at_ = INT64_MAX;
  bool borrows_ = false;
  Index index_;
  RowRing ring_;             // with the rows
  RowRing::Place old_ = 0;   // only grows
  size_t filter_bytes_ = 0;  // of all states
  uint64_t last_state_ = 0;
};

class CachedRows {
 public:
  // `store_is_empty`: then a filter knows which keys it will have, and so which it does not have. The cache
  // outlives it.
  CachedRows(RowCache& cache, bool store_is_empty);
  CachedRows(const CachedRows&) = delete;
  CachedRows& operator=(const CachedRows&) = delete;
  // Its rows go when others need the memory.
  ~CachedRows();

  // The store has taken these.
  void apply(std::span<const StoreChange> changes);

  // Copies what is known of the keys to `values`, which has a place for each. The positions of the others.
  std::vector<size_t> read(std::span<const HashedKey> keys, StoredValues& values);

  // What a read of the store has found that began when now() was `since`, of a key that read() did not know.
  // Left out if it may have been changed meanwhile.
  void add(const HashedKey& key, std::optional<ByteView> value, int64_t since);
  int64_t now() const { return cache_.old_; }

 private:
  // Calls each(i, key) for each of them, while what it has to look at comes from memory.
  template <class KeyAt, class Each>
  void for_each(size_t count, KeyAt key_at, Each each);
  void set(const RowCache::Key& key, std::optional<ByteView> value);
  // A key that is not in the cache.
  bool may_be_in_store(uint64_t hash) const { return !knows_keys_ || keys_.may_have(hash); }

  RowCache& cache_;
  const uint64_t number_;
  bool knows_keys_;  // the store has no others than those in `keys_`
  KeyFilter keys_;
};

}  // namespace strom::kv
