#include "remote/block_cache.h"

namespace strom::remote {

size_t BlockCache::cost(const Entry& entry) {
  constexpr size_t kNodeBytes = 256;
  return entry.block.size() + 2 * entry.key.size() + kNodeBytes;
}

std::optional<Slice> BlockCache::find(const std::string& key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return std::nullopt;
  entries_.splice(entries_.begin(), entries_, found->second);
  return found->second->block;
}

void BlockCache::add(const std::string& key, Slice block) {
  Entry entry{key, std::move(block)};
  if (cost(entry) > max_bytes_ || by_key_.contains(key)) return;
  bytes_ += cost(entry);
  entries_.push_front(std::move(entry));
  by_key_.emplace(key, entries_.begin());
  while (bytes_ > max_bytes_) erase(entries_.back().key);
}

void BlockCache::erase(const std::string& key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return;
  const auto entry = found->second;
  bytes_ -= cost(*entry);
  by_key_.erase(found);
  entries_.erase(entry);
}

}  // namespace strom::remote
