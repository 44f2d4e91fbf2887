// DiskCache: immutable bytes by key and block, in checksummed files that several processes share. Whatever is
// wrong with a block, it is only missing. Format: docs/formats/lake-cache.md. Calls block; any thread except
// an event loop.
#pragma once

#include <optional>
#include <string>

#include "process/cache_directory.h"

namespace strom::lake {

inline constexpr int64_t kCacheBlockBytes = int64_t{64} << 10;

// The stored form of a block. Its checksum also covers the key and the index.
Buffer encode_cache_block(std::string_view key, int64_t index, ByteView bytes);
// `slot` starts with a stored block, and may go on after it. The result points into it.
std::optional<ByteView> decode_cache_block(std::string_view key, int64_t index, ByteView slot);

class DiskCache {
 public:
  // Reads the blocks of one key. It opens the file at its first use. One thread.
  class Reader {
   public:
    Reader(DiskCache& cache, std::string key) : cache_(cache), key_(std::move(key)) {}
    // Whether the block was written. It may still be corrupt.
    bool has(int64_t index);
    // The result is valid until the next call.
    std::optional<ByteView> block(int64_t index);

   private:
    int file();

    DiskCache& cache_;
    const std::string key_;
    std::optional<process::Descriptor> file_;
    SharedBuffer slot_;
  };

  DiskCache(process::CacheSettings settings, const Clock& clock) : directory_(std::move(settings), clock) {}

  process::CacheDirectory& directory() { return directory_; }
  // Stores consecutive blocks, of which only the last may be short.
  void write_blocks(const std::string& key, int64_t first, ByteView bytes);
  // These two store a value whose size the reader does not know. It ends with a short block.
  void write_value(const std::string& key, ByteView bytes);
  std::optional<Buffer> read_value(const std::string& key);
  void remove(const std::string& key);

 private:
  void write(const std::string& key, int64_t first, int64_t count, ByteView bytes);

  process::CacheDirectory directory_;
};

}  // namespace strom::lake
