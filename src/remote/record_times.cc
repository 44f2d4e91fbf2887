#include "remote/record_times.h"

#include "base/logging.h"
#include "remote/segment_reader.h"

namespace strom::remote {

using async::Task;
using log::TimeSpan;
using model::Offset;
using model::RemoteSegment;
using model::local_paths::LogFileKind;

namespace {

constexpr uint64_t kTimeScanReadBytes = 4 << 20;

Error corrupt_span(const std::string& file, uint64_t position, std::string_view reason) {
  return make_error(ErrorCode::kCorruptRecord, "remote segment {} is corrupt at byte {}: {}", file, position,
                    reason);
}

bool covers_segment(const std::vector<TimeSpan>& spans, const RemoteSegment& segment) {
  uint64_t covered = 0;
  for (const TimeSpan& span : spans) {
    if (span.begin_position > covered) return false;
    covered = span.end_position;
  }
  return covered == segment.bytes;
}

Task<Result<std::vector<TimeSpan>>> scan_record_times(LogStore& store, std::string file,
                                                      RemoteSegment segment, async::Deadline deadline) {
  log::TimeSpanBuilder spans;
  log::BatchPosition at{segment.start, 0};
  while (at.position < segment.bytes) {
    const uint64_t first = at.position;
    const Buffer bytes = STROM_CO_TRY(co_await store.files().read_range(
        store.loop(), file, first, std::min(kTimeScanReadBytes, segment.bytes - first), deadline));
    while (at.position - first + log::kRecordTimeHeaderBytes <= bytes.size()) {
      const ByteView rest = ByteView(bytes).subspan(at.position - first);
      const auto batch = format::LogBatchHeader::parse(rest);
      if (!batch.ok() || batch->base_offset != at.offset || batch->size > segment.bytes - at.position) break;
      spans.add(*batch, log::record_time(*batch, rest).value_or(model::kNoTimestamp), at.position);
      at = {batch->next_offset(), at.position + batch->size};
    }
    if (at.position == first)
      co_return corrupt_span(file, first, fmt::format("expected a batch at offset {}", at.offset));
  }
  co_return spans.take();
}

Status check_span_batches(ByteView bytes, const TimeSpan& span) {
  Offset next = span.begin;
  format::LogBatchIterator batches(bytes, format::PartialTail::kError);
  while (STROM_TRY(batches.next()) && batches.batch().base_offset() == next) {
    STROM_TRY(batches.batch().check_crc());
    next = batches.batch().next_offset();
  }
  if (next == span.end) return {};
  return make_error(ErrorCode::kCorruptRecord, "its batches reach offset {}, expected {}", next, span.end);
}

}  // namespace

Task<Status> write_record_times(LogStore& store, std::string directory, RemoteSegment segment,
                                std::vector<TimeSpan> spans) {
  if (spans.empty() || segment.bytes <= kRemoteBlockBytes) co_return Status();
  co_return co_await store.files().write(store.loop(),
                                         segment_file(directory, segment, LogFileKind::kRecordTimes),
                                         log::encode_time_spans(spans, segment.start));
}

Task<Result<std::vector<TimeSpan>>> load_record_times(LogStore& store, std::string directory,
                                                      RemoteSegment segment, async::Deadline deadline) {
  if (segment.max_record_time && segment.bytes <= kRemoteBlockBytes) {
    const TimeSpan whole{.begin = segment.start,
                         .end = segment.end,
                         .end_position = static_cast<uint32_t>(segment.bytes),
                         .max_time = *segment.max_record_time};
    co_return std::vector<TimeSpan>(1, whole);
  }
  const std::string index = segment_file(directory, segment, LogFileKind::kRecordTimes);
  const auto stored = STROM_CO_TRY(co_await store.files().read(store.loop(), index, deadline));
  std::vector<TimeSpan> spans =
      stored ? log::decode_time_spans(*stored, segment.start) : std::vector<TimeSpan>();
  if (covers_segment(spans, segment)) co_return spans;
  // A scan that has begun ends whatever the time, or a slow store would never get an index.
  const async::Deadline unlimited{.stop = deadline.stop};
  spans = STROM_CO_TRY(co_await scan_record_times(store, segment_file(directory, segment, LogFileKind::kLog),
                                                  segment, unlimited));
  if (segment.bytes <= log::kMinIndexedBytes) co_return spans;
  // The content depends only on the segment, so this needs no commit.
  const Status written = co_await store.files().write(
      store.loop(), index, log::encode_time_spans(spans, segment.start), unlimited);
  if (!written.ok())
    log_warn("remote", "failed to store a record time index file={} reason={}", index,
             written.error().message);
  co_return spans;
}

Task<Result<Slice>> read_time_span(LogStore& store, std::string directory, RemoteSegment segment,
                                   TimeSpan span, async::Deadline deadline) {
  const std::string file = segment_file(directory, segment, LogFileKind::kLog);
  Buffer bytes = STROM_CO_TRY(
      co_await store.files().read_range(store.loop(), file, span.begin_position, span.bytes(), deadline));
  if (const Status intact = check_span_batches(bytes, span); !intact.ok())
    co_return corrupt_span(file, span.begin_position, intact.error().message);
  co_return Slice::own(std::move(bytes));
}

}  // namespace strom::remote
