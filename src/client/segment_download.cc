#include "client/segment_download.h"

#include <algorithm>

#include "async/join.h"
#include "format/log_batch.h"
#include "model/local_paths.h"

namespace strom::client {

using async::Task;

namespace {

constexpr size_t kSegmentDownloadsAtOnce = 16;

std::string downloaded_file(const rpc::RemoteLogFetchInfo& info, size_t index) {
  const auto& segment = info.segments[index];
  return fmt::format("{}/{}/{}", info.directory, segment.id,
                     model::local_paths::log_file(model::local_paths::LogFileKind::kLog, segment.start));
}

}  // namespace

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
      next_(from) {}

std::string SegmentDownload::file() const { return downloaded_file(info_, segment_); }

Error SegmentDownload::corrupt(std::string_view reason) const {
  return make_error(ErrorCode::kCorruptRecord, "remote segment {} is corrupt at byte {}: {}", file(),
                    position_, reason);
}

Task<Result<Slice>> SegmentDownload::read(RemoteStorage& storage, uint64_t max_bytes,
                                          async::Deadline deadline) {
  const uint64_t left = static_cast<uint64_t>(info_.segments[segment_].size) - position_;
  const uint64_t length = std::min(left, std::max<uint64_t>(max_bytes, format::kMaxLogBatchHeaderSize));
  std::vector<Task<Result<Buffer>>> reads;
  reads.push_back(storage.read_range(file(), position_, length, deadline));
  // The following segments are requested at the same time, as far as they fit whole.
  const size_t current = segment_;
  uint64_t total = left;
  for (size_t i = current + 1; i < info_.segments.size() && reads.size() < kSegmentDownloadsAtOnce; ++i) {
    const auto size = static_cast<uint64_t>(info_.segments[i].size);
    total += size;
    if (total > max_bytes) break;
    reads.push_back(storage.read_range(downloaded_file(info_, i), 0, size, deadline));
  }
  std::vector<Result<Buffer>> ranges = co_await async::when_all(storage.loop(), std::move(reads));
  Buffer bytes = STROM_CO_TRY(std::move(ranges.front()));
  const auto first = format::LogBatchHeader::parse(bytes);
  if (!first.ok()) co_return corrupt(first.error().message);
  if (first->size > bytes.size() && first->size <= left) {
    const Buffer rest = STROM_CO_TRY(
        co_await storage.read_range(file(), position_ + bytes.size(), first->size - bytes.size(), deadline));
    append(bytes, rest);
  }
  if (first->size > bytes.size()) co_return corrupt("the file ends inside a batch");
  bytes.resize(STROM_CO_TRY(advance(bytes)));
  // A segment that fails here is read again, and reported, by the next call.
  for (size_t i = 1; i < ranges.size() && segment_ == current + i && ranges[i].ok(); ++i) {
    SegmentDownload further = *this;
    const Result<size_t> size = further.advance(*ranges[i]);
    if (!size.ok()) break;
    append(bytes, ByteView(*ranges[i]).first(*size));
    *this = std::move(further);
  }
  co_return Slice::own(std::move(bytes));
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
