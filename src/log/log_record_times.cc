// The record time indexes of a topic's log. Their files are never synced or cut: spans that do not match the
// segment are found when the file is read, and gaps are scanned.
#include <algorithm>
#include <array>

#include "log/log_internal.h"

namespace strom::log {

using model::Offset;

namespace {

constexpr uint64_t kTimeScanStepBytes = 64 << 20;
// The headers of smaller batches are read in pieces of kTimeScanPieceBytes.
constexpr size_t kSkippedBatchBytes = 4 << 10;
constexpr size_t kTimeScanPieceBytes = 64 << 10;

bool matches_segment(SegmentIo& io, const SegmentView& segment, const TimeSpan& span) {
  std::array<uint8_t, format::kMinLogBatchHeaderSize> bytes{};
  if (span.end_position > segment.bytes || !io.read(segment.paths->log, span.last_position, bytes).ok())
    return false;
  const auto last = format::LogBatchHeader::parse(bytes);
  return last.ok() && last->next_offset() == span.end &&
         span.last_position + last->size == span.end_position && batch_fingerprint(*last) == span.fingerprint;
}

// A span that matches the segment vouches for those that it continues.
std::vector<TimeSpan> load_time_spans(FileCache& files, const SegmentView& segment) {
  const auto file = files.disk().read_file(segment.paths->record_times);
  if (!file.ok()) return {};
  SegmentIo io(files, SegmentIo::Mode::kBlocking);
  const std::vector<TimeSpan> stored = decode_time_spans(*file, segment.base);
  std::vector<TimeSpan> valid;
  bool is_vouched = false;
  for (size_t i = stored.size(); i-- > 0;) {
    const bool matches = is_vouched || matches_segment(io, segment, stored[i]);
    if (matches) valid.push_back(stored[i]);
    is_vouched = matches && stored[i].continues;
  }
  return valid;
}

// Covers a segment with spans, from its start on. Runs on a worker.
struct TimeCover {
  SegmentView segment;
  std::vector<TimeSpan> known;  // not used yet
  std::vector<TimeSpan> spans = {};
  TimeSpanBuilder scanned = {};  // by the last step
  bool is_damaged = false;

  BatchPosition end() const {
    return spans.empty() ? BatchPosition{segment.base, 0}
                         : BatchPosition{spans.back().end, spans.back().end_position};
  }
  bool is_complete() const { return end().position >= segment.bytes; }

  // Takes known spans as far as they reach, and then scans the gap that follows, or a part of it.
  Status step(FileCache& files) {
    if (spans.empty()) {
      std::ranges::copy(load_time_spans(files, segment), std::back_inserter(known));
      std::ranges::sort(known, std::greater(), &TimeSpan::begin_position);
    }
    for (; !known.empty() && known.back().begin_position <= end().position; known.pop_back()) {
      if (known.back().end_position > end().position) spans.push_back(known.back());
    }
    uint64_t until = std::min(segment.bytes, end().position + kTimeScanStepBytes);
    if (!known.empty()) until = std::min<uint64_t>(until, known.back().begin_position);
    SegmentIo io(files, SegmentIo::Mode::kBlocking);
    Status status = scan(io, until);
    is_damaged = io.damaged();
    return status;
  }

  Status scan(SegmentIo& io, uint64_t until) {
    HeaderWalk walk(io, segment, end(), kRecordTimeHeaderBytes);
    while (walk.end().position < until && STROM_TRY(walk.next())) {
      const format::LogBatchHeader& batch = walk.header();
      const ByteView first = STROM_TRY(walk.first(std::min(batch.size, kRecordTimeHeaderBytes)));
      scanned.add(batch, record_time(batch, first).value_or(model::kNoTimestamp), walk.position());
      walk.set_piece(batch.size < kSkippedBatchBytes ? kTimeScanPieceBytes : kRecordTimeHeaderBytes);
    }
    std::ranges::copy(scanned.spans(), std::back_inserter(spans));
    return {};
  }
};

}  // namespace

void append_record_times(FileCache& files, const std::string& path, ByteView entries) {
  if (entries.empty()) return;
  auto file = files.open(path);
  if (!file.ok() && !files.disk().exists(path)) file = files.create(path);
  const Result<uint64_t> size = file.ok() ? (*file)->size() : file.error();
  if (size.ok()) (void)(*file)->write(*size - *size % kTimeSpanEntryBytes, entries);
}

void Log::save_time_spans(const Segment& segment, Buffer entries) {
  if (entries.empty()) return;
  WriterTask task{.log = this, .loop = &loop_};
  task.work = WriterJob([&files = directory_.files(), paths = segment.paths(), entries = std::move(entries)] {
    append_record_times(files, paths->record_times, entries);
    return Status();
  });
  task.done = [this](const Status&) {
    if (--tasks_ == 0) changed_.notify_all();
  };
  ++tasks_;
  writer_.submit(std::move(task));
}

async::Task<Result<std::vector<TimeSpan>>> Log::record_times(Offset base, async::Deadline deadline) {
  Operation operation(*this);
  std::optional<TimeCover> cover;
  uint64_t generation = generation_;
  Status stepped;
  while (true) {
    if (exclusive_) co_await wait_for_truncation();
    if (closing_)
      co_return make_error(ErrorCode::kLogStorage, "the log of bucket {} is closed", spec_.bucket);
    Segment* segment = segment_at(base);
    if (segment == nullptr)
      co_return make_error(ErrorCode::kLogOffsetOutOfRange, "bucket {} has no segment {}", spec_.bucket,
                           base);
    if (segment->damage()) co_return *segment->damage();
    if (!cover || generation != generation_) {
      generation = generation_;
      cover = TimeCover{segment->view(end_of(index_of(base)), false), segment->time_spans().spans()};
    } else if (!stepped.ok()) {
      if (cover->is_damaged) note_damage(base, stepped.error());
      co_return stepped.error();
    }
    if (TimeSpanBuilder scanned = std::exchange(cover->scanned, {}); scanned.bytes() >= kMinIndexedBytes)
      save_time_spans(*segment, encode_time_spans(scanned.spans(), base));
    if (cover->is_complete()) {
      if (segment != &active() && cover->segment.bytes == segment->assigned_bytes())
        segment->set_max_record_time(max_record_time(cover->spans));
      co_return std::move(cover->spans);
    }
    if (deadline.passed(loop_) || deadline.stopped()) {
      co_return make_error(ErrorCode::kRequestTimeOut,
                           "timed out indexing the record times of bucket {} at offset {}; a retry continues",
                           spec_.bucket, cover->end().offset);
    }
    auto step = [&files = directory_.files(), &work = *cover] { return work.step(files); };
    stepped = co_await async::run_on(directory_.runtime().pool(), loop_, step);
  }
}

}  // namespace strom::log
