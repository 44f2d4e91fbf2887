// ReadAhead: when a sequential reader misses the cache, requests the following blocks together with the one
// that it needs, also across segments. A reader counts as sequential if the preceding block is cached, so a
// seek costs no extra request. Lives on: the stack of one read. Fluss has no counterpart.
#pragma once

#include <span>
#include <string>

#include "remote/log_store.h"

namespace strom::remote {

inline constexpr uint64_t kRemoteBlockBytes = 1 << 20;
// Returns the key of a file's block in a BlockCache.
std::string block_key(const std::string& file, uint64_t number);

// The references outlive it.
struct ReadAhead {
  LogStore& store;
  BlockCache& cache;
  const std::string& directory;
  std::span<const model::RemoteSegment> segments;  // These are all segments of the manifest.
  model::Offset end;                               // No segment that starts here or later is read.

  // Loads blocks that follow block `number` of `segment`, which is an element of `segments`, and returns how
  // many. A block that fails is left to the read that needs it.
  async::Task<size_t> load_after(const model::RemoteSegment& segment, uint64_t number) const;
};

}  // namespace strom::remote
