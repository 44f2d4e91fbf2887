#include "remote/block_cache.h"

#include <utility>

namespace strom::remote {

std::optional<Slice> BlockCache::find(const std::string& key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return std::nullopt;
  entries_.splice(entries_.begin(), entries_, found->second);
  return found->second->block;
}

void BlockCache::add(const std::string& key, Slice block) {
  constexpr size_t kNodeBytes = 256;
  const size_t cost = block.size() + 2 * key.size() + kNodeBytes;
  if (cost > max_bytes_ || contains(key)) return;
  bytes_ += cost;
  entries_.push_front({key, cost, std::move(block)});
  by_key_.emplace(key, entries_.begin());
  while (bytes_ > max_bytes_) erase(entries_.back().key);
}

void BlockCache::erase(const std::string& key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return;
  const auto entry = found->second;
  bytes_ -= entry->cost;
  by_key_.erase(found);
  entries_.erase(entry);
}

}  // namespace strom::remote
