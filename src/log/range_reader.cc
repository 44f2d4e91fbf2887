#include "log/range_reader.h"

namespace strom::log {
namespace {

// Reading a header costs about as much as copying a few KiB, so smaller batches are skipped with the index.
constexpr uint64_t kMinBytesPerHeader = 8 << 10;
constexpr uint64_t kFreeHeaders = 4;
// A replaced header costs three system calls: one to read it, and one each to send it and the rest.
constexpr uint64_t kMinBytesPerReplacedHeader = 32 << 10;
// After the last index entry, the batches of one index interval remain. With the default interval they are
// fewer than this, and fit in one piece.
constexpr uint64_t kMaxHeadersAfterIndex = 128;
constexpr size_t kPieceAfterIndex = 4 << 10;

class RangeFinder {
 public:
  RangeFinder(SegmentIo& io, FileCache& files, const Segment& segment, const SegmentView& view,
              const ReadRequest& request, BatchPosition start, std::vector<BatchPosition>& batches)
      : io_(io),
        files_(files),
        segment_(segment),
        view_(view),
        request_(request),
        batches_(batches),
        start_(start),
        bound_(std::min(request.upper_bound, request.file_range->stable_end)),
        limit_(start.position + std::min<uint64_t>(request.max_bytes, view.bytes - start.position)),
        end_(start) {}

  std::optional<BatchPosition> find() {
    HeaderWalk walk(io_, view_, start_);
    Step step = Step::kAdded;
    for (uint64_t headers = 0; step == Step::kAdded; ++headers) {
      if (request_.file_range->replaces_headers && headers > bytes() / kMinBytesPerReplacedHeader)
        return std::nullopt;
      if (headers > kFreeHeaders + bytes() / kMinBytesPerHeader) {
        step = add_small_batches(walk.position());
        break;
      }
      step = add_next(walk);
    }
    if (step != Step::kComplete || bytes() < kMinFileRangeBytes) return std::nullopt;
    return end_;
  }

 private:
  enum class Step { kAdded, kComplete, kMustCopy };

  uint64_t bytes() const { return end_.position - start_.position; }

  Step add_next(HeaderWalk& walk) {
    if (end_.offset >= bound_ || (end_.position >= limit_ && bytes() > 0)) return Step::kComplete;
    const Result<bool> found = walk.next();
    if (!found.ok()) return Step::kMustCopy;
    if (!*found) return Step::kComplete;
    const format::LogBatchHeader& batch = walk.header();
    const bool required = bytes() == 0 && request_.at_least_one_batch && batch.size <= request_.largest_batch;
    if ((walk.end().position > limit_ && !required) || batch.next_offset() > bound_) return Step::kComplete;
    if (batch.schema < request_.file_range->min_schema || !view_.is_checked(walk.position(), batch.size))
      return Step::kMustCopy;
    if (request_.file_range->replaces_headers) {
      if (batch.magic != format::LogMagic::kV0) return Step::kMustCopy;
      batches_.push_back(end_);
    }
    end_ = walk.end();
    // Below such a limit, only an oversized first batch makes a range.
    return limit_ - start_.position < kMinFileRangeBytes ? Step::kComplete : Step::kAdded;
  }

  // `last` is the position of the last batch that was added. It vouches for the schema of the skipped ones.
  Step add_small_batches(uint64_t last) {
    if (last < segment_.uniform_from() || !skip_to_last_indexed()) return Step::kMustCopy;
    HeaderWalk walk(io_, view_, end_, kPieceAfterIndex);
    Step step = Step::kAdded;
    for (uint64_t headers = 0; step == Step::kAdded && headers < kMaxHeadersAfterIndex; ++headers)
      step = add_next(walk);
    return step;
  }

  // Returns false if the index cannot be read now, or does not match the segment.
  bool skip_to_last_indexed() {
    SegmentIo index_io(files_, SegmentIo::Mode::kCached);  // a miss here is no reason for a cold read
    const SparseIndex<OffsetEntry>& index = segment_.offset_index();
    const auto within = [this](const OffsetEntry& entry) {
      return std::cmp_less(entry.position, limit_) && view_.base + entry.relative_offset < bound_;
    };
    const auto entry =
        find_last(index_io, view_.paths->offset_index, index.in_file(), index.recent(), within);
    if (!entry.ok()) return false;
    if (!*entry || std::cmp_less_equal((*entry)->position, end_.position)) return true;
    if (!within(**entry)) return false;
    const auto position = static_cast<uint64_t>((*entry)->position);
    uint8_t bytes[format::kMaxLogBatchHeaderSize];
    const MutableBytes into(bytes, std::min<uint64_t>(sizeof(bytes), view_.bytes - position));
    if (!io_.read(view_.paths->log, position, into).ok()) return false;
    const auto batch = format::LogBatchHeader::parse(into);
    if (!batch.ok() || batch->base_offset <= end_.offset ||
        batch->last_offset() != view_.base + (*entry)->relative_offset) {
      return false;
    }
    end_ = {batch->base_offset, position};
    return true;
  }

  SegmentIo& io_;
  FileCache& files_;
  const Segment& segment_;
  const SegmentView& view_;
  const ReadRequest& request_;
  std::vector<BatchPosition>& batches_;
  const BatchPosition start_;
  const model::Offset bound_;
  const uint64_t limit_;  // the position at which `max_bytes` or the segment ends
  BatchPosition end_;     // of the batches found so far
};

}  // namespace

std::optional<BatchPosition> find_range_end(SegmentIo& io, FileCache& files, const Segment& segment,
                                            const SegmentView& view, const ReadRequest& request,
                                            BatchPosition start, std::vector<BatchPosition>& batches) {
  if (start.position + kMinFileRangeBytes > view.bytes) return std::nullopt;
  const auto end = RangeFinder(io, files, segment, view, request, start, batches).find();
  io.forgive();  // the copying read reports corruption
  return end;
}

}  // namespace strom::log
