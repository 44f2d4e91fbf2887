// Reading with a filter, or a projection: headers, statistics and Arrow metadata are looked at, and only what
// was chosen is read.
#include "log/log_reader.h"

namespace strom::log {
namespace {

using format::LogBatchHeader;
using format::LogBatchView;

// What one read looks at takes the shard about a millisecond; the caller goes on from there.
constexpr int kMaxBatches = 1024;
constexpr int kMaxProjected = 256;
constexpr uint64_t kMaxChecked = 4 << 20;
// How much is read at a time to find out what to read; and at most, when columns that come are near.
constexpr size_t kPiece = 4096;
constexpr size_t kLargestPiece = 16 << 10;
// An answer begins with room for what may come, but not for more than this.
constexpr uint64_t kLargestStart = 1 << 20;

// The bytes of an answer, one after the other: some that were made, and ranges of the segment. Ranges that
// continue each other are read at once.
class Records {
 public:
  // `expected`: how much memory to begin with.
  Records(SegmentIo& io, const SegmentView& segment, size_t expected)
      : io_(io), segment_(segment), expected_(expected) {}

  size_t size() const { return size_ + static_cast<size_t>(unread_.end - unread_.begin); }

  Status add(ByteView made) {
    STROM_TRY(read());
    std::ranges::copy(made, extend(made.size()).begin());
    return {};
  }
  Status add(ByteRange range) {
    if (unread_.end != range.begin) STROM_TRY(read());
    if (unread_.begin == unread_.end) unread_.begin = range.begin;
    unread_.end = range.end;
    return {};
  }
  // What waits for a client has no more memory than it needs.
  Result<Slice> finish() {
    STROM_TRY(read());
    if (size_ == 0) return Slice();
    if (size_ <= buffer_.size() / 2) return Slice::copy(buffer_.bytes().first(size_));
    return Slice(buffer_).sub(0, size_);
  }

 private:
  Status read() {
    const ByteRange range = std::exchange(unread_, {});
    if (range.begin == range.end) return {};
    return io_.read(segment_.paths->log, range.begin, extend(static_cast<size_t>(range.end - range.begin)));
  }

  MutableBytes extend(size_t bytes) {
    if (size_ + bytes > buffer_.size()) {
      const SharedBuffer larger(std::max({size_ + bytes, 2 * buffer_.size(), expected_}));
      std::ranges::copy(buffer_.bytes().first(size_), larger.data());
      buffer_ = larger;
    }
    const MutableBytes room = buffer_.bytes().subspan(size_, bytes);
    size_ += bytes;
    return room;
  }

  SegmentIo& io_;
  const SegmentView& segment_;
  const size_t expected_;
  SharedBuffer buffer_;
  size_t size_ = 0;
  ByteRange unread_;
};

struct Choice {
  Slice records;
  model::Offset first;  // base offset of the first that was chosen
  BatchPosition end;    // how far was looked
  std::optional<model::Offset> last_left_out;
  size_t too_large = 0;
  std::optional<model::SchemaId> unknown_schema;
  ByteRange checked;
};

// Chooses batches, and what of them.
class Chooser {
 public:
  Chooser(SegmentIo& io, const SegmentView& segment, const ReadRequest& request, BatchPosition start)
      : io_(io),
        segment_(segment),
        request_(request),
        walk_(io, segment, start, kPiece),
        records_(io, segment,
                 std::min<uint64_t>({request.max_bytes, segment.bytes - start.position, kLargestStart})) {
    choice_.end = start;
  }

  Result<Choice> choose() {
    const int most = request_.projection ? kMaxProjected : kMaxBatches;
    for (int i = 0; i < most && STROM_TRY(walk_.next()); ++i) {
      const LogBatchHeader& batch = walk_.header();
      if (batch.next_offset() > request_.upper_bound) break;
      if (request_.filter && !request_.filter->may_match(batch, STROM_TRY(walk_.statistics()))) {
        choice_.last_left_out = batch.base_offset;
      } else if (!STROM_TRY(request_.projection ? project(batch) : take(batch))) {
        break;
      }
      choice_.end = walk_.end();
    }
    choice_.records = STROM_TRY(records_.finish());
    return std::move(choice_);
  }

 private:
  // False when the batch has to stay for another read, of which `size` bytes would come.
  bool has_room(const LogBatchHeader& batch, size_t size) {
    const bool must = records_.size() == 0 && request_.at_least_one_batch;
    if (must && size > request_.largest_batch) {
      choice_.too_large = size;
      return false;
    }
    if (!must && records_.size() + size > request_.max_bytes) return false;
    if (records_.size() == 0) choice_.first = batch.base_offset;
    choice_.last_left_out.reset();
    return true;
  }

  Result<bool> take(const LogBatchHeader& batch) {
    if (!has_room(batch, batch.size)) return false;
    STROM_TRY(records_.add(ByteRange{walk_.position(), walk_.position() + batch.size}));
    return true;
  }

  Result<bool> project(const LogBatchHeader& batch) {
    static const format::ProjectionPlan kNone;  // an empty batch needs no plan
    const auto plan = request_.projection->find(batch.schema);
    if (plan == request_.projection->end() && !batch.is_empty()) {
      choice_.unknown_schema = batch.schema;
      return false;
    }
    const ByteView known = STROM_TRY(checked_head(batch));
    if (known.empty()) return false;
    const auto made = STROM_TRY(
        format::project_batch(batch, known, plan == request_.projection->end() ? kNone : *plan->second));
    if (!has_room(batch, made.size)) return false;
    STROM_TRY(records_.add(made.head));
    size_t piece = kPiece;
    for (const auto& part : made.parts) {
      const size_t end = part.start + part.size;
      if (end <= known.size()) {
        STROM_TRY(records_.add(known.subspan(part.start, part.size)));
      } else {
        STROM_TRY(records_.add(ByteRange{walk_.position() + part.start, walk_.position() + end}));
      }
      // The next batch is likely to be alike, and one read of this takes less time than two.
      if (part.start <= piece + kPiece && end <= kLargestPiece) piece = std::max(piece, end);
    }
    walk_.set_piece(piece);
    return true;
  }

  // The first bytes of a batch whose CRC is right, as many as a projection needs or more. None when this read
  // has checked enough.
  Result<ByteView> checked_head(const LogBatchHeader& batch) {
    if (!segment_.is_checked(walk_.position(), batch.size)) return check(batch);
    ByteView known;
    for (size_t need = batch.header_size(); known.size() < need;
         need = STROM_TRY(format::projection_head_size(batch, known))) {
      known = STROM_TRY(walk_.first(need));
    }
    return known;
  }

  // All of the batch, or nothing when this read has checked enough.
  Result<ByteView> check(const LogBatchHeader& batch) {
    if (checked_bytes_ > 0 && checked_bytes_ + batch.size > kMaxChecked) return ByteView();
    checked_bytes_ += batch.size;
    const uint64_t position = walk_.position();
    if (whole_.size() < batch.size) whole_ = SharedBuffer(batch.size);
    const MutableBytes bytes = whole_.bytes().first(batch.size);
    STROM_TRY(io_.read(segment_.paths->log, position, bytes));
    const Status crc = STROM_TRY(LogBatchView::parse(bytes)).check_crc();
    if (!crc.ok()) {
      return io_.damage(make_error(ErrorCode::kLogStorage, "{} is corrupt at offset {}: {}",
                                   segment_.paths->log, batch.base_offset, crc.error().message));
    }
    if (choice_.checked.end != position) choice_.checked.begin = position;
    choice_.checked.end = position + batch.size;
    return ByteView(bytes);
  }

  SegmentIo& io_;
  const SegmentView& segment_;
  const ReadRequest& request_;
  HeaderWalk walk_;
  Records records_;
  Choice choice_;
  SharedBuffer whole_;  // a batch that is checked
  uint64_t checked_bytes_ = 0;
};

Status check_crcs(SegmentIo& io, const SegmentView& segment, ByteView batches) {
  format::LogBatchIterator each(batches, format::PartialTail::kError);
  while (STROM_TRY(each.next())) {
    Status crc = each.batch().check_crc();
    if (crc.ok()) continue;
    return io.damage(make_error(ErrorCode::kLogStorage, "{} is corrupt at offset {}: {}", segment.paths->log,
                                each.batch().base_offset(), crc.error().message));
  }
  return {};
}

}  // namespace

Result<SegmentRead> read_chosen(SegmentIo& io, const SegmentView& segment, const ReadRequest& request,
                                BatchPosition start) {
  Choice choice = STROM_TRY(Chooser(io, segment, request, start).choose());
  const model::Offset next = std::max(choice.end.offset, request.from);
  ReadResult result{Slice(), next, next, choice.last_left_out, choice.too_large, choice.unknown_schema};
  if (!choice.records.empty()) {
    const bool unchecked =
        !request.projection && !segment.is_checked(start.position, choice.end.position - start.position);
    if (request.check_crc || unchecked) STROM_TRY(check_crcs(io, segment, choice.records.view()));
    result.records = std::move(choice.records);
    result.base_offset = choice.first;
  }
  return SegmentRead{std::move(result), choice.end.position, choice.checked};
}

}  // namespace strom::log
