// BlockCache: an LRU cache of blocks of remote files, bounded in bytes. Remote files never change, so entries
// are never invalidated. Lives on: one shard.
#pragma once

#include <list>
#include <optional>
#include <string>
#include <unordered_map>

#include "base/bytes.h"

namespace strom::remote {

class BlockCache {
 public:
  explicit BlockCache(size_t max_bytes) : max_bytes_(max_bytes) {}

  std::optional<Slice> find(const std::string& key);
  // This does not count as a use.
  bool contains(const std::string& key) const { return by_key_.contains(key); }
  // Ignores a block that exceeds the bound.
  void add(const std::string& key, Slice block);
  void erase(const std::string& key);
  size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    std::string key;
    size_t cost = 0;
    Slice block;
  };

  size_t max_bytes_;
  size_t bytes_ = 0;
  std::list<Entry> entries_;  // most recently used first
  std::unordered_map<std::string, std::list<Entry>::iterator> by_key_;
};

}  // namespace strom::remote
