// CacheDirectory: the files in which query processes cache a lake. It keeps them private, within a size and
// within an age, whatever the number of processes that share it. No failure is an error: a file is then
// missing. Format: docs/formats/lake-cache.md. Calls block; any thread except an event loop.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/options.h"
#include "process/descriptor.h"

namespace strom::process {

struct CacheSettings {
  std::vector<std::string> parents;  // The cache is in the first of these directories that is writable.
  int64_t max_bytes = 0;             // With 0, nothing is read or added, but files still expire.
  Millis ttl{0};
  int64_t max_index_bytes = 0;  // of index_directory.h

  // Reads strom.lake.cache.* and the environment.
  static CacheSettings of(const Options& options);
  // If expire() is called this often, no file outlives the TTL.
  Millis expiry_interval() const;
};

// Two integers and their checksum. Every file starts with one.
inline constexpr size_t kCacheStampBytes = 20;
struct CacheStamp {
  int64_t created_ms = 0;
  int64_t bytes = 0;

  std::array<uint8_t, kCacheStampBytes> encode() const;
  static std::optional<CacheStamp> decode(ByteView stored);
};

class CacheDirectory {
 public:
  // Touches no file. `clock` outlives the directory.
  CacheDirectory(CacheSettings settings, const Clock& clock);

  const CacheSettings& settings() const { return settings_; }
  // Creates the directory if it is missing. Returns false if no parent can hold it.
  bool is_usable();
  // The same, but it returns the directory's path, or an empty one.
  std::string path();

  // Opens a file for reading, and counts that as a use. Returns no descriptor if it is missing or expired.
  Descriptor open(uint64_t name);
  // Calls `fill`, which writes at most `bytes` bytes after the stamp, unless there is no room. The file is
  // recreated first unless it starts with `header`. Other writers wait meanwhile, but readers do not.
  void write(uint64_t name, ByteView header, int64_t bytes, const std::function<void(int file)>& fill);
  void remove(uint64_t name);
  // Deletes the files that are about to reach the TTL, below all parents. It reads one small file per parent
  // unless some are due.
  void expire();

 private:
  Descriptor open_directory(bool create, std::string* path = nullptr);
  bool lock(const Descriptor& directory);
  bool is_older(int64_t created_ms, Millis age) const;
  CacheStamp current_usage(const Descriptor& directory);
  CacheStamp sweep(const Descriptor& directory, int64_t max_bytes);

  const CacheSettings settings_;
  const Clock& clock_;
  std::mutex writing_;
  std::atomic<int64_t> next_lock_ns_ = 0;  // by the monotonic clock
};

// Both return false unless all bytes were transferred.
bool read_at(int file, int64_t offset, MutableBytes into);
bool write_at(int file, int64_t offset, ByteView bytes);

}  // namespace strom::process
