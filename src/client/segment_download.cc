#include "client/segment_download.h"

#include <algorithm>

#include "base/endian.h"
#include "format/log_batch_layout.h"
#include "model/local_paths.h"

namespace strom::client {

Result<SegmentDownload> SegmentDownload::start(rpc::RemoteLogFetchInfo info, model::Offset from) {
  const int32_t position = info.first_start_position.value_or(0);
  const auto is_empty = [](const auto& segment) { return segment.size <= 0 || segment.start.value < 0; };
  if (info.segments.empty() || info.segments.back().end <= from ||
      std::ranges::any_of(info.segments, is_empty) || position < 0 ||
      position >= info.segments.front().size) {
    return make_error(ErrorCode::kCorruptRecord,
                      "the server's list of segments in {} does not cover offset {}", info.directory, from);
  }
  return SegmentDownload(std::move(info), from);
}

SegmentDownload::SegmentDownload(rpc::RemoteLogFetchInfo info, model::Offset from)
    : info_(std::move(info)),
      position_(static_cast<uint64_t>(info_.first_start_position.value_or(0))),
      next_(from),
      range_position_(position_) {}

std::string SegmentDownload::file(size_t segment) const {
  const auto& of = info_.segments[segment];
  return fmt::format("{}/{}/{}", info_.directory, of.id,
                     model::local_paths::log_file(model::local_paths::LogFileKind::kLog, of.start));
}

Error SegmentDownload::corrupt(std::string_view reason) const {
  return make_error(ErrorCode::kCorruptRecord, "remote segment {} is corrupt at byte {}: {}", file(segment_),
                    position_, reason);
}

bool SegmentDownload::has_range_before(model::Offset end) const {
  if (range_segment_ == info_.segments.size()) return false;
  const auto& segment = info_.segments[range_segment_];
  if (end >= segment.end || end <= segment.start) return end > segment.start;
  const double records =
      static_cast<double>(end - segment.start) / static_cast<double>(segment.end - segment.start);
  return static_cast<double>(range_position_) < records * segment.size;
}

fs::Range SegmentDownload::next_range(uint64_t max_bytes) {
  STROM_CHECK(range_segment_ < info_.segments.size(), "all segments in {} have been requested",
              info_.directory);
  const uint64_t left = static_cast<uint64_t>(info_.segments[range_segment_].size) - range_position_;
  fs::Range range{file(range_segment_), range_position_, std::min(left, max_bytes)};
  range_position_ += range.length;
  if (range.length == left) {
    ++range_segment_;
    range_position_ = 0;
  }
  return range;
}

Status SegmentDownload::add(const fs::Range& range, Slice bytes, std::vector<Slice>& batches) {
  const size_t segment = segment_;
  const bool ends_file = bytes.size() < range.length ||
                         range.offset + range.length == static_cast<uint64_t>(info_.segments[segment].size);
  bool is_whole = false;
  if (!partial_.empty()) is_whole = STROM_TRY(fill_partial(bytes));
  if (is_whole) {
    STROM_TRY(advance(partial_));
    batches.push_back(Slice::own(std::exchange(partial_, {})));
  }
  if (!bytes.empty()) {
    const size_t whole = STROM_TRY(advance(bytes.view()));
    if (whole > 0) batches.push_back(bytes.sub(0, whole));
    append(partial_, bytes.view().subspan(whole));
  }
  if (ends_file && segment_ == segment) return corrupt("the file ends inside a batch");
  return {};
}

// The size of a batch is known from its first kLogBatchOverhead bytes, and no batch is as short as those.
Result<bool> SegmentDownload::fill_partial(Slice& bytes) {
  const auto fill_to = [&](size_t size) {
    const size_t taken = std::min(bytes.size(), size - std::min(size, partial_.size()));
    append(partial_, bytes.view().first(taken));
    bytes = bytes.sub(taken, bytes.size() - taken);
    return partial_.size() >= size;
  };
  if (!fill_to(format::kLogBatchOverhead)) return false;
  const int64_t size =
      int64_t{format::kLogBatchOverhead} + load_le<int32_t>(partial_.data() + format::layout::kLength);
  if (size < int64_t{format::kMinLogBatchHeaderSize})
    return corrupt(fmt::format("a batch claims {} bytes", size));
  if (size > info_.segments[segment_].size - static_cast<int64_t>(position_))
    return corrupt("the file ends inside a batch");
  return fill_to(static_cast<size_t>(size));
}

// The CRC does not cover base offsets, so each is compared with the end of the batch before.
Result<size_t> SegmentDownload::advance(ByteView bytes) {
  const auto& segment = info_.segments[segment_];
  const uint64_t start = position_;
  format::LogBatchIterator batches(bytes, format::PartialTail::kAllowed);
  while (true) {
    const auto found = batches.next();
    if (!found.ok()) return corrupt(found.error().message);
    if (!*found) break;
    const model::Offset base = batches.batch().base_offset();
    const std::optional<model::Offset> expected = position_ == 0 ? segment.start : batch_end_;
    if (base != expected.value_or(base) || (next_ != rpc::kFetchFromEarliest && base > next_))
      return corrupt(fmt::format("found offset {}, expected {}", base,
                                 base != expected.value_or(base) ? *expected : next_));
    batch_end_ = batches.batch().next_offset();
    next_ = std::max(next_, *batch_end_);
    position_ += batches.batch().size();
  }
  const auto size = static_cast<size_t>(position_ - start);
  if (position_ < static_cast<uint64_t>(segment.size)) return size;
  if (batch_end_ != segment.end)
    return corrupt(
        fmt::format("it ends at offset {}, expected {}", batch_end_.value_or(segment.start), segment.end));
  ++segment_;
  position_ = 0;
  return size;
}

}  // namespace strom::client
