// IndexDirectory: the part of the lake cache that holds the key index. Its files expire by their modification
// time, which their users renew. No failure is an error: a file is then missing. Format:
// docs/formats/lake-cache.md. Calls block; any thread except an event loop.
#pragma once

#include <mutex>
#include <optional>
#include <string>

#include "base/siphash.h"
#include "process/cache_directory.h"

namespace strom::process {

class IndexDirectory {
 public:
  struct Place {
    std::string path;
    Hash128 secret{};  // It is the same for all processes that use the directory.
  };

  // Touches no file. `clock` outlives the directory.
  IndexDirectory(CacheSettings settings, const Clock& clock)
      : cache_(std::move(settings), clock), clock_(clock) {}

  bool is_enabled() const { return cache_.settings().max_index_bytes > 0; }
  // Creates what is missing. Returns nothing if the index is off, or if no directory is writable.
  std::optional<Place> open();
  // Whether a file of `bytes` fits, of which `growth` stays after it has replaced others. It then counts.
  bool reserve(const Place& place, int64_t bytes, int64_t growth);

  void renew(int file) const;
  // Whether more than half of the file's TTL has passed.
  bool is_aging(int file) const;

  // Deletes the files below this cache directory that are about to reach the TTL.
  static void expire(const std::string& cache_path, const CacheSettings& settings, const Clock& clock);

 private:
  CacheDirectory cache_;
  const Clock& clock_;
  std::mutex mutex_;  // guards the rest
  int64_t measured_bytes_ = 0;
  std::optional<int64_t> measured_at_ns_;
  int64_t added_bytes_ = 0;  // since then
};

}  // namespace strom::process
