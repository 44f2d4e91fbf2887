// SegmentReader: reads one remote segment with range requests. Index files are hints: a missing or corrupt
// index only makes a search slower. Every batch that is returned has passed its CRC check. Lives on: the
// stack of one read, on the bucket's shard. Format: docs/formats/remote-log.md.
#pragma once

#include <string>

#include "fs/file_system.h"
#include "log/log_reader.h"
#include "model/local_paths.h"
#include "model/remote_log.h"
#include "remote/read_ahead.h"

namespace strom::remote {

// The URI of one of the segment's files. `directory` is the bucket's.
std::string segment_file(const std::string& directory, const model::RemoteSegment& segment,
                         model::local_paths::LogFileKind kind);

// Errors of all calls: kStorage (the store failed; retriable), kCorruptRecord.
class SegmentReader {
 public:
  // `cache` may be null. All references outlive the reader.
  SegmentReader(async::EventLoop& loop, fs::FileSystem& files, BlockCache* cache,
                const std::string& directory, const model::RemoteSegment& segment)
      : loop_(loop), files_(files), cache_(cache), directory_(directory), segment_(segment) {}
  // This reader also prefetches. `segment` is an element of `ahead.segments`.
  SegmentReader(const ReadAhead& ahead, const model::RemoteSegment& segment)
      : SegmentReader(ahead.store.loop(), ahead.store.files(), &ahead.cache, ahead.directory, segment) {
    ahead_ = &ahead;
  }

  // The batch that contains `offset`, which must be in the segment.
  async::Task<Result<log::BatchPosition>> locate(model::Offset offset);
  // Like log::Log::read(). With read-ahead, a seek ends with the block in which it starts.
  async::Task<Result<log::ReadResult>> read(log::ReadRequest request);
  // The offset of the first batch in the logical range with at least this commit timestamp.
  async::Task<Result<std::optional<model::Offset>>> find_timestamp(model::Timestamp timestamp);

  // The header of the batch that contains `offset`.
  async::Task<Result<format::LogBatchHeader>> header_of(model::Offset offset);

  struct Checked {
    model::Offset next;
    uint64_t bytes = 0;
  };
  // Checks the CRC of the batch that contains `from`, and of those that follow it within `max_bytes`.
  async::Task<Result<Checked>> check(model::Offset from, size_t max_bytes);
  // Returns the next offset at which a read may succeed after one of `offset` found corruption, or the
  // logical end.
  async::Task<Result<model::Offset>> skip_corrupt(model::Offset offset);

  struct End {
    log::BatchPosition at;  // the position is 0 if the file has no batch
    model::Timestamp timestamp;
    format::LogBatchHeader last = {};
  };
  // Finds the end of the last whole batch, for a segment whose end offset is not known.
  async::Task<Result<End>> find_end();

 private:
  async::Task<Result<log::BatchPosition>> walk_to(log::BatchPosition at, model::Offset offset);
  // Like locate(), but needs no index where the cursor's last read was in this segment. `cursor` may be null.
  async::Task<Result<log::BatchPosition>> resume(const Prefetcher::Cursor* cursor, model::Offset offset);
  async::Task<Result<End>> walk_to_end(log::BatchPosition from);
  std::string log_file() const;
  Error corrupt(uint64_t position, std::string_view reason);
  async::Task<Result<Slice>> fetch_block(uint64_t number, uint64_t size);
  async::Task<Status> load_block(uint64_t number);
  async::Task<Result<Slice>> bytes_at(uint64_t position, size_t size);
  async::Task<Slice> index(model::local_paths::LogFileKind kind);
  async::Task<Result<log::BatchPosition>> indexed_position(model::Offset offset);
  async::Task<Result<format::LogBatchHeader>> header_at(log::BatchPosition at);
  // The leading whole batches of `bytes`, which start at `start`, with their end position.
  Result<log::BatchPosition> check_batches(log::BatchPosition start, ByteView bytes);

  async::EventLoop& loop_;
  fs::FileSystem& files_;
  BlockCache* cache_;
  const std::string& directory_;
  const model::RemoteSegment& segment_;
  const ReadAhead* ahead_ = nullptr;
  Slice block_;  // the last one used, so that progress does not depend on the cache
  std::optional<uint64_t> block_number_;
  std::optional<Slice> offset_index_;
  std::optional<uint64_t> truncated_at_;  // the file has no byte at this position
};

}  // namespace strom::remote
