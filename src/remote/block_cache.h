// BlockCache: an LRU cache of blocks of remote files, bounded in bytes. Remote files never change, so entries
// are never invalidated. Up to half of it holds prefetched blocks, which other reads cannot evict before
// their first use. Lives on: one shard.
#pragma once

#include <list>
#include <optional>
#include <string>
#include <unordered_map>

#include "async/event_loop.h"
#include "base/bytes.h"

namespace strom::remote {

class BlockCache {
 public:
  explicit BlockCache(size_t max_bytes) : max_bytes_(max_bytes) {}

  std::optional<Slice> find(const std::string& key);
  // Returns whether the block is cached or being prefetched. This does not count as a use.
  bool contains(const std::string& key) const { return by_key_.contains(key); }
  // Ignores a block that exceeds the room beside the prefetched ones.
  void add(const std::string& key, Slice block);
  // Makes room for a block that is about to be prefetched, and returns false if there is none or the key is
  // known. The caller then calls add() with a block of this size, or erase().
  bool reserve(const std::string& key, size_t size, async::Instant now);
  void erase(const std::string& key);
  size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    std::string key;
    size_t cost = 0;
    std::optional<Slice> block = std::nullopt;
    std::optional<async::Instant> reserved_at = std::nullopt;  // This is set while it is in `prefetched_`.
  };
  void evict();

  size_t max_bytes_;
  size_t bytes_ = 0;
  size_t prefetched_bytes_ = 0;
  std::list<Entry> entries_;     // most recently used first
  std::list<Entry> prefetched_;  // newest first
  std::unordered_map<std::string, std::list<Entry>::iterator> by_key_;
};

}  // namespace strom::remote
