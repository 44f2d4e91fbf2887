// ReadAhead: chooses the blocks that are requested ahead of a sequential reader, also across segments. The
// window grows with the bytes that the reader has read in sequence, so a seek costs no extra request. Lives
// on: the stack of one read. Fluss has no counterpart.
#pragma once

#include <span>
#include <string>

#include "remote/prefetcher.h"

namespace strom::remote {

inline constexpr uint64_t kRemoteBlockBytes = 1 << 20;
// A reader's window is this multiple of what it has read in sequence, within both limits.
inline constexpr uint64_t kReadAheadGrowth = 4;
inline constexpr uint64_t kMaxReadAheadBytes = 16 << 20;
inline constexpr size_t kMaxReadAheadBlocks = 32;

// Returns the key of a file's block in a BlockCache.
std::string block_key(const std::string& file, uint64_t number);

// The references outlive it.
struct ReadAhead {
  LogStore& store;
  BlockCache& cache;
  const std::string& directory;
  std::span<const model::RemoteSegment> segments;  // These are all segments of the manifest.
  model::Offset end;                               // No segment that starts here or later is read.

  struct Read {
    uint64_t position = 0;
    uint64_t size = 0;
    uint64_t streak = 0;  // see ReadExtent
  };
  // Returns the blocks of a read of `segment`, which is an element of `segments`, and those of the window
  // after it. It leaves out blocks that only the cache has.
  std::vector<BlockRange> blocks_for(const model::RemoteSegment& segment, Read read) const;
};

}  // namespace strom::remote
