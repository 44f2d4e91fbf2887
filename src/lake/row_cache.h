// RowCache: what a process knows about the positions of lake rows: the key index on disk, and decoded deletes
// and changelog tails in memory. Anything may be missing at any time. Any thread except an event loop.
#pragma once

#include <atomic>
#include <list>
#include <memory>
#include <mutex>
#include <unordered_map>

#include "lake/disk_cache.h"
#include "process/index_directory.h"

namespace strom::lake {

class RowCache {
 public:
  // Tiering trusts only the segments that it has built. Queries read those too.
  enum class Role : char { kTiering = 't', kQueries = 'q' };

  // `clock` outlives the cache.
  RowCache(const process::CacheSettings& settings, size_t memory_bytes, Role role, const Clock& clock)
      : index_(settings, clock), disk_(settings, clock), role_(role), max_bytes_(memory_bytes) {}

  process::IndexDirectory& index() { return index_; }
  DiskCache& disk() { return disk_; }
  Role role() const { return role_; }
  size_t max_bytes() const { return max_bytes_; }
  // What searches have read from segments.
  std::atomic<int64_t>& searched_bytes() { return searched_bytes_; }

  // Returns null if it is missing. A key determines the type of its value.
  template <class T>
  std::shared_ptr<T> find(const std::string& key) {
    return std::static_pointer_cast<T>(find_value(key));
  }
  // Replaces the key's value. The least recently used ones make room.
  void keep(const std::string& key, std::shared_ptr<void> value, size_t bytes);

 private:
  struct Entry {
    std::string key;
    std::shared_ptr<void> value;
    size_t bytes = 0;
  };
  std::shared_ptr<void> find_value(const std::string& key);
  void erase(std::list<Entry>::iterator entry);

  process::IndexDirectory index_;
  DiskCache disk_;
  const Role role_;
  const size_t max_bytes_;
  std::atomic<int64_t> searched_bytes_ = 0;
  std::mutex mutex_;          // guards the rest
  std::list<Entry> entries_;  // The most recently used is first.
  std::unordered_map<std::string_view, std::list<Entry>::iterator> by_key_;
  size_t bytes_ = 0;
};

// The use of a cache for one table. Without a cache, nothing is found or kept.
struct RowScope {
  RowCache* cache = nullptr;
  std::string table = {};  // It names the endpoint and the table's owner, and starts every key.

  bool has_index() const { return cache != nullptr && cache->index().is_enabled(); }
  template <class T>
  std::shared_ptr<T> find(std::string_view key) const {
    return cache == nullptr ? nullptr : cache->find<T>(table + '\n' + std::string(key));
  }
  void keep(std::string_view key, std::shared_ptr<void> value, size_t bytes) const {
    if (cache != nullptr) cache->keep(table + '\n' + std::string(key), std::move(value), bytes);
  }
};

}  // namespace strom::lake
