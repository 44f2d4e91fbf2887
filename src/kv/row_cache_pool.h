// RowCachePool: the memory of all shards' row caches. Each cache owns a minimum and borrows the rest as it
// fills, so one busy shard can use what the others do not need. The caches together never exceed the total.
// A cache above its fair share keeps a reserve free, by not borrowing it and by evicting rows to restore it;
// a cache below its fair share may take the reserve. Lock-free; any thread.
#pragma once

#include <atomic>
#include <cstddef>

namespace strom::kv {

class RowCachePool {
 public:
  RowCachePool(size_t total_bytes, size_t caches);

  // What each cache holds at first.
  size_t minimum() const { return minimum_; }
  // What each gets when all are busy.
  size_t equal_share() const { return equal_share_; }

  // Called once by each cache, before it first borrows.
  void join() { ++borrowers_; }
  // Returns how many of the `wanted` bytes a cache that holds `held` gets.
  size_t borrow(size_t held, size_t wanted);
  // How much a cache that holds `held` should give back now.
  size_t excess(size_t held) const;
  void give_back(size_t bytes) { free_ += bytes; }

 private:
  size_t fair_share() const;

  const size_t equal_share_;
  const size_t minimum_;
  const size_t lendable_;
  const size_t reserve_;
  std::atomic<size_t> free_;
  std::atomic<size_t> borrowers_ = 0;
};

}  // namespace strom::kv
