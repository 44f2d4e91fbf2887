// Reading a segment: finds the batch that contains an offset, and reads whole batches from there: with one
// read, or with a filter only those that may match, with a projection only some
// of their columns. Functions on values: on the shard with
// SegmentIo::Mode::kCached, else on a worker. Upstream counterparts: server/log/LogSegment (read,
// readWithFilter, translateOffset), record/FileLogRecords.
#pragma once

#include <map>

#include "async/file_range.h"
#include "format/batch_filter.h"
#include "format/projection.h"
#include "log/segment.h"

namespace strom::log {

// Which columns of batches of the ARROW format come: a plan for each schema that they may be written with.
using Projection = std::map<model::SchemaId, std::shared_ptr<const format::ProjectionPlan>>;

// Which batches a read may return as a file range instead of copying them.
struct FileRangeTerms {
  // The high watermark. Later batches may be truncated, which would change pages that a socket refers to.
  model::Offset stable_end;
  model::SchemaId min_schema{0};  // the reader converts older batches, so it needs them in memory
  // The reader replaces each batch's header, so it needs ReadResult::range_batches, and small batches in
  // memory.
  bool replaces_headers = false;
};

struct ReadRequest {
  model::Offset from;
  model::Offset upper_bound;  // exclusive, e.g. the high watermark; batches that reach behind it are left out
  size_t max_bytes = 1 << 20;
  bool at_least_one_batch = true;   // the first batch is read even when it is larger than max_bytes
  size_t largest_batch = SIZE_MAX;  // but not when it is larger than this
  bool check_crc = false;
  // Batches that can't match are left out. One read looks at a limited number of them.
  std::shared_ptr<const format::BatchFilter> filter = nullptr;
  // Only these columns come, and little else is read. `max_bytes` and `largest_batch` are of what comes.
  // Since nobody else can, each batch is checked before its first time.
  std::shared_ptr<const Projection> projection = nullptr;
  // Without effect with a filter, a projection or `check_crc`.
  std::optional<FileRangeTerms> file_range = std::nullopt;
};

// A place where a batch starts.
struct BatchPosition {
  model::Offset offset;
  uint64_t position = 0;
};

struct ReadResult {
  Slice records;  // whole batches, perhaps none
  model::Offset
      base_offset;  // of the first batch, or next_offset without one; at most `from` without a filter
  model::Offset next_offset;  // where the next read begins; `from` when nothing was read or left out
  // Where the last batch before next_offset begins, if the filter left it out.
  std::optional<model::Offset> last_left_out = std::nullopt;
  // The size of the batch at next_offset, if it was not read because of largest_batch.
  size_t too_large = 0;
  // The batch at next_offset was not read: the projection has no plan for its schema.
  std::optional<model::SchemaId> unknown_schema = std::nullopt;
  // The batches, if the request allowed a file range and got one. Then `records` is empty.
  async::FileRange range = {};
  // With `replaces_headers`: the batches of the range, whose headers all have magic 0.
  std::vector<BatchPosition> range_batches = {};
};

// The size of consecutive whole batches.
struct BatchExtent {
  model::Offset next_offset;  // after the last one
  size_t bytes = 0;
  size_t batches = 0;
};

struct SegmentRead {
  ReadResult result;
  uint64_t end_position = 0;  // behind the last batch of the result
  ByteRange checked = {};     // batches whose CRC this read has found to be right
};

// Steps through the headers of a segment's batches, without reading the bodies. An error when a header is
// none or does not continue where the one before ended.
class HeaderWalk {
 public:
  // `at` must be the start of a batch. `piece`: how many bytes to read at a time; more than a header pays
  // when batches are small or have statistics.
  HeaderWalk(SegmentIo& io, const SegmentView& segment, BatchPosition at,
             size_t piece = format::kMaxLogBatchHeaderSize)
      : io_(io), segment_(segment), piece_(piece), next_(at) {}
  // Moves to the next batch; false at the end of the segment.
  Result<bool> next();
  const format::LogBatchHeader& header() const { return header_; }
  // Its statistics, perhaps none; valid until the next call.
  Result<ByteView> statistics();
  // Its first bytes, likewise: at least `size`, and what else of it has been read.
  Result<ByteView> first(size_t size);
  // How much to read at a time from now on.
  void set_piece(size_t piece) { piece_ = piece; }
  uint64_t position() const { return position_; }
  BatchPosition end() const { return next_; }

 private:
  Result<ByteView> read(uint64_t position, size_t size);

  SegmentIo& io_;
  const SegmentView& segment_;
  size_t piece_;
  Buffer bytes_;  // of the segment, from bytes_start_ on
  uint64_t bytes_start_ = 0;
  BatchPosition next_;
  uint64_t position_ = 0;
  format::LogBatchHeader header_;
};

// The batch that contains `offset`, which is in [segment.base, segment.end). The search starts no earlier
// than `known`, which is not after that batch.
Result<BatchPosition> locate(SegmentIo& io, const SegmentView& segment, model::Offset offset,
                             std::optional<BatchPosition> known = std::nullopt);
// `request.from` is in the segment. `start`: where its batch starts, if that is known. choosing_reader.cc
// has what filters and projections need.
Result<SegmentRead> read_chosen(SegmentIo& io, const SegmentView& segment, const ReadRequest& request,
                                BatchPosition start);
Result<SegmentRead> read_segment(SegmentIo& io, const SegmentView& segment, const ReadRequest& request,
                                 std::optional<BatchPosition> start);
// Base offset of the first batch with at least that timestamp.
Result<std::optional<model::Offset>> find_timestamp(SegmentIo& io, const SegmentView& segment,
                                                    model::Timestamp timestamp);

}  // namespace strom::log
