#include "kv/row_cache_pool.h"

#include <algorithm>

namespace strom::kv {

namespace {

size_t amount_above(size_t amount, size_t level) { return amount - std::min(amount, level); }

}  // namespace

RowCachePool::RowCachePool(size_t total_bytes, size_t caches)
    : equal_share_(total_bytes / caches),
      minimum_(equal_share_ / 4),
      lendable_(total_bytes - minimum_ * caches),
      reserve_(total_bytes / 8),
      free_(lendable_) {}

size_t RowCachePool::fair_share() const { return minimum_ + lendable_ / std::max<size_t>(borrowers_, 1); }

size_t RowCachePool::borrow(size_t held, size_t wanted) {
  const size_t entitled = amount_above(fair_share(), held);
  size_t free = free_;
  while (true) {
    const size_t granted = std::min(wanted, std::max(std::min(free, entitled), amount_above(free, reserve_)));
    if (granted == 0 || free_.compare_exchange_weak(free, free - granted)) return granted;
  }
}

size_t RowCachePool::excess(size_t held) const {
  return std::min(amount_above(held, fair_share()), amount_above(reserve_, free_));
}

}  // namespace strom::kv
