#include "remote/block_cache.h"

#include <utility>

namespace strom::remote {

namespace {

// After this long, the reader of a prefetched block is taken to be gone.
constexpr async::Duration kPrefetchedBlockLifetime = std::chrono::seconds(30);

size_t cached_block_cost(const std::string& key, size_t size) {
  constexpr size_t kNodeBytes = 256;
  return size + 2 * key.size() + kNodeBytes;
}

}  // namespace

std::optional<Slice> BlockCache::find(const std::string& key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end() || !found->second->block) return std::nullopt;
  const auto entry = found->second;
  const bool was_prefetched = std::exchange(entry->reserved_at, std::nullopt).has_value();
  if (was_prefetched) prefetched_bytes_ -= entry->cost;
  entries_.splice(entries_.begin(), was_prefetched ? prefetched_ : entries_, entry);
  return entry->block;
}

void BlockCache::add(const std::string& key, Slice block) {
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    if (!found->second->block) found->second->block = std::move(block);
    return;
  }
  const size_t cost = cached_block_cost(key, block.size());
  if (prefetched_bytes_ + cost > max_bytes_) return;
  bytes_ += cost;
  entries_.push_front({key, cost, std::move(block)});
  by_key_.emplace(key, entries_.begin());
  evict();
}

bool BlockCache::reserve(const std::string& key, size_t size, async::Instant now) {
  if (contains(key)) return false;
  const size_t cost = cached_block_cost(key, size);
  while (prefetched_bytes_ + cost > max_bytes_ / 2) {
    if (prefetched_.empty() || now - *prefetched_.back().reserved_at < kPrefetchedBlockLifetime) return false;
    erase(prefetched_.back().key);
  }
  bytes_ += cost;
  prefetched_bytes_ += cost;
  prefetched_.push_front({.key = key, .cost = cost, .reserved_at = now});
  by_key_.emplace(key, prefetched_.begin());
  evict();
  return true;
}

void BlockCache::evict() {
  while (bytes_ > max_bytes_) erase(entries_.back().key);
}

void BlockCache::erase(const std::string& key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return;
  const auto entry = found->second;
  bytes_ -= entry->cost;
  if (entry->reserved_at) prefetched_bytes_ -= entry->cost;
  by_key_.erase(found);
  (entry->reserved_at ? prefetched_ : entries_).erase(entry);
}

}  // namespace strom::remote
