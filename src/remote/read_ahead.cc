#include "remote/read_ahead.h"

#include <algorithm>

#include "remote/segment_reader.h"

namespace strom::remote {

using model::RemoteSegment;

namespace {

// Returns the segment at whose first block a reader continues, or null.
const RemoteSegment* segment_to_prefetch(const ReadAhead& log, const RemoteSegment* after) {
  if (after == &log.segments.back()) return nullptr;
  const RemoteSegment* following = after + 1;
  // Only the index knows at which block the reader enters an overlapping file.
  const bool overlaps = following->start != after->logical_end && following->bytes > kRemoteBlockBytes;
  return overlaps || following->logical_start >= log.end ? nullptr : following;
}

}  // namespace

std::string block_key(const std::string& file, uint64_t number) { return fmt::format("{}#{}", file, number); }

std::vector<BlockRange> ReadAhead::blocks_for(const RemoteSegment& segment, Read read) const {
  std::vector<BlockRange> blocks;
  if (read.streak == 0) return blocks;
  // A read ends with its segment. The window counts from the start of the first block.
  const uint64_t window = read.position % kRemoteBlockBytes +
                          std::min(read.size, segment.bytes - read.position) +
                          std::min(kReadAheadGrowth * read.streak, kMaxReadAheadBytes);
  uint64_t bytes = 0;
  size_t count = 0;
  uint64_t number = read.position / kRemoteBlockBytes;
  for (const RemoteSegment* at = &segment; at != nullptr; at = segment_to_prefetch(*this, at), number = 0) {
    const std::string file = segment_file(directory, *at, model::local_paths::LogFileKind::kLog);
    for (; number * kRemoteBlockBytes < at->bytes; ++number) {
      const uint64_t position = number * kRemoteBlockBytes;
      BlockRange block{block_key(file, number), file, position,
                       std::min(kRemoteBlockBytes, at->bytes - position)};
      // A smaller read does not give up the blocks that an earlier one has requested.
      const bool is_requested = store.prefetcher().has(block.key);
      const bool may_stay = is_requested && bytes < 2 * kMaxReadAheadBytes;
      if (count++ == kMaxReadAheadBlocks || (bytes >= window && !may_stay)) return blocks;
      bytes += block.size;
      if (is_requested || !cache.contains(block.key)) blocks.push_back(std::move(block));
    }
  }
  return blocks;
}

}  // namespace strom::remote
