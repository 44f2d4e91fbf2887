#include "remote/read_ahead.h"

#include <algorithm>

#include "async/join.h"
#include "remote/segment_reader.h"

namespace strom::remote {

using async::Task;
using model::RemoteSegment;

namespace {

constexpr size_t kReadAheadBlocks = 31;
constexpr uint64_t kReadAheadBytes = 7 << 20;
// The reader waits for these blocks although it does not need them yet.
constexpr async::Duration kReadAheadTimeout = std::chrono::seconds(3);

struct SegmentBlock {
  const RemoteSegment* segment;
  uint64_t number;

  static SegmentBlock last_of(const RemoteSegment* segment) {
    return {segment, (segment->bytes - 1) / kRemoteBlockBytes};
  }
  uint64_t position() const { return number * kRemoteBlockBytes; }
  uint64_t size() const { return std::min(kRemoteBlockBytes, segment->bytes - position()); }
  std::string file(const ReadAhead& log) const {
    return segment_file(log.directory, *segment, model::local_paths::LogFileKind::kLog);
  }
  std::string key(const ReadAhead& log) const { return block_key(file(log), number); }

  std::optional<SegmentBlock> previous(const ReadAhead& log) const {
    if (number > 0) return SegmentBlock{segment, number - 1};
    return segment == log.segments.data() ? std::nullopt : std::optional(last_of(segment - 1));
  }
  std::optional<SegmentBlock> next(const ReadAhead& log) const {
    if (number < last_of(segment).number) return SegmentBlock{segment, number + 1};
    if (segment == &log.segments.back()) return std::nullopt;
    const RemoteSegment* following = segment + 1;
    // Only the index knows at which block the reader enters an overlapping file.
    const bool overlaps = following->start != segment->logical_end && following->bytes > kRemoteBlockBytes;
    if (overlaps || following->logical_start >= log.end) return std::nullopt;
    return SegmentBlock{following, 0};
  }
};

Task<bool> prefetch_block(const ReadAhead& log, SegmentBlock block) {
  async::EventLoop& loop = log.store.loop();
  auto read = co_await log.store.files().read_range(loop, block.file(log), block.position(), block.size(),
                                                    async::Deadline::after(loop, kReadAheadTimeout));
  if (!read.ok() || read->size() != block.size()) {
    log.cache.erase(block.key(log));
    co_return false;
  }
  log.cache.add(block.key(log), Slice::own(*std::move(read)));
  co_return true;
}

}  // namespace

std::string block_key(const std::string& file, uint64_t number) { return fmt::format("{}#{}", file, number); }

Task<size_t> ReadAhead::load_after(const RemoteSegment& segment, uint64_t number) const {
  const SegmentBlock needed{&segment, number};
  const std::optional<SegmentBlock> previous = needed.previous(*this);
  if (!previous || !cache.contains(previous->key(*this))) co_return 0;
  std::vector<Task<bool>> reads;
  uint64_t bytes = 0;
  for (auto block = needed.next(*this); block && reads.size() < kReadAheadBlocks;
       block = block->next(*this)) {
    bytes += block->size();
    if (bytes > kReadAheadBytes || !cache.reserve(block->key(*this), block->size(), store.loop().now()))
      break;
    reads.push_back(prefetch_block(*this, *block));
  }
  const std::vector<bool> loaded = co_await async::when_all(store.loop(), std::move(reads));
  co_return static_cast<size_t>(std::ranges::count(loaded, true));
}

}  // namespace strom::remote
