#include "remote/record_search.h"

#include <algorithm>

#include "remote/record_times.h"

namespace strom::remote {

using async::Task;
using kafka::TimedOffset;
using model::Offset;

namespace {

OffsetRange common_offsets(OffsetRange a, OffsetRange b) {
  return {std::max(a.from, b.from), std::min(a.to, b.to)};
}

}  // namespace

// Retention, a merge or a compaction may take a segment away during any wait.
Task<Result<std::optional<TimedOffset>>> RecordSearch::run() {
  while (true) {
    const Offset local_start = log_.local().start_offset();
    reading_ = nullptr;
    best_.reset();
    Status searched = co_await search_all();
    if (searched.ok()) co_return best_;
    if (!check_deadline().ok()) co_return std::move(searched).error();
    if (reading_ == nullptr && local_start == log_.local().start_offset())
      co_return std::move(searched).error();
    if (reading_ == nullptr || co_await log_.was_replaced(*remote_, reading_->logical_start)) continue;
    const auto& latest = log_.last_remote();
    if (latest != nullptr && latest->manifest.start() >= reading_->logical_end) continue;
    co_return log_.read_failed(*reading_, reading_->logical_start, std::move(searched).error());
  }
}

Task<Result<std::vector<RecordSearch::Piece>>> RecordSearch::list_pieces() {
  log::Log& local = log_.local();
  remote_ = nullptr;
  if (log_.store() != nullptr) {
    const Offset first = query_.offsets.from;
    const bool is_in_base = first >= local.start_offset() && STROM_CO_TRY(co_await log_.is_in_base(first));
    if (is_in_base || first < local.start_offset()) remote_ = STROM_CO_TRY(co_await log_.remote());
  }
  std::vector<Piece> pieces;
  const auto add = [&](Piece piece) {
    piece.offsets = common_offsets(piece.offsets, query_.offsets);
    if (piece.offsets.from < piece.offsets.to) pieces.push_back(std::move(piece));
  };
  Offset local_from = local.start_offset();
  if (remote_ != nullptr) {
    const Offset start = LogRanges::of(remote_->manifest, local_from).start;
    local_from = std::max(local_from, remote_->manifest.base_end());
    for (const model::RemoteSegment& segment : remote_->manifest.segments) {
      const auto found = log_.found_record_times().find(segment.id);
      add({common_offsets({segment.logical_start, segment.logical_end}, {start, local_from}),
           found != log_.found_record_times().end() ? std::optional(found->second) : segment.max_record_time,
           &segment});
    }
  }
  for (const log::SegmentInfo& segment : local.segments()) {
    add({{std::max(segment.base_offset, local_from), segment.end_offset},
         segment.max_record_time,
         nullptr,
         segment.base_offset});
  }
  co_return pieces;
}

Task<Status> RecordSearch::search_all() {
  std::vector<Piece> pieces = STROM_CO_TRY(co_await list_pieces());
  if (!query_.at_least) {
    for (Piece& piece : pieces) {
      if (piece.max_time) continue;
      STROM_CO_TRY(co_await load_spans(piece));
      piece.spans = std::vector<log::TimeSpan>();  // Few of them will be needed.
    }
    std::ranges::sort(pieces, std::greater(), [](const Piece& piece) {
      return std::pair(piece.max_time.value_or(model::kNoTimestamp).value, -piece.offsets.from.value);
    });
  }
  for (Piece& piece : pieces) {
    if (may_improve({piece.offsets.from, piece.max_time.value_or(model::Timestamp(INT64_MAX))}))
      STROM_CO_TRY(co_await search_piece(piece));
  }
  co_return Status();
}

Task<Status> RecordSearch::load_spans(Piece& piece) {
  STROM_CO_TRY(check_deadline());
  reading_ = piece.remote;
  auto loading = piece.remote != nullptr
                     ? load_record_times(*log_.store(), remote_->directory, *piece.remote, query_.deadline)
                     : log_.local().record_times(piece.local_base, query_.deadline);
  piece.spans = STROM_CO_TRY(co_await std::move(loading));
  piece.max_time = log::max_record_time(piece.spans);
  if (piece.remote != nullptr && !piece.remote->max_record_time)
    log_.found_record_times()[piece.remote->id] = *piece.max_time;
  co_return Status();
}

Task<Status> RecordSearch::search_piece(Piece& piece) {
  STROM_CO_TRY(co_await load_spans(piece));
  std::vector<log::TimeSpan> spans = std::move(piece.spans);
  if (!query_.at_least) {
    std::ranges::sort(spans, std::greater(), [](const log::TimeSpan& span) {
      return std::pair(span.max_time.value, -span.begin.value);
    });
  }
  for (const log::TimeSpan& span : spans) {
    const OffsetRange offsets = common_offsets({span.begin, span.end}, piece.offsets);
    if (offsets.from < offsets.to && may_improve({offsets.from, span.max_time}))
      STROM_CO_TRY(co_await search_span(piece, span));
  }
  co_return Status();
}

Task<Status> RecordSearch::search_span(const Piece& piece, log::TimeSpan span) {
  STROM_CO_TRY(check_deadline());
  const OffsetRange offsets = common_offsets({span.begin, span.end}, piece.offsets);
  if (piece.remote != nullptr) {
    Slice batches = STROM_CO_TRY(
        co_await read_time_span(*log_.store(), remote_->directory, *piece.remote, span, query_.deadline));
    co_return co_await search_batches(std::move(batches), offsets);
  }
  for (Offset from = offsets.from; from < offsets.to;) {
    const log::ReadRequest request{.from = from, .upper_bound = span.end, .max_bytes = span.bytes()};
    log::ReadResult read = STROM_CO_TRY(co_await log_.local().read(request));
    if (read.next_offset <= from)
      co_return make_error(ErrorCode::kNotLeaderOrFollower, "the log of bucket {} was truncated",
                           log_.local().bucket());
    from = read.next_offset;
    STROM_CO_TRY(co_await search_batches(std::move(read.records), offsets));
  }
  co_return Status();
}

Task<Status> RecordSearch::search_batches(Slice batches, OffsetRange offsets) {
  auto search = [batches = std::move(batches), offsets, at_least = query_.at_least] {
    return at_least ? kafka::find_record(batches.view(), {offsets.from, *at_least})
                    : kafka::find_newest_record(batches.view(), offsets.from, offsets.to);
  };
  const auto found = STROM_CO_TRY(co_await async::run_on(pool_, loop_, std::move(search)));
  if (found && found->offset < offsets.to && may_improve(*found)) best_ = found;
  co_return Status();
}

bool RecordSearch::may_improve(TimedOffset bound) const {
  if (query_.at_least) return !best_ && bound.timestamp >= *query_.at_least;
  if (!best_) return bound.timestamp > model::kNoTimestamp;
  return bound.timestamp > best_->timestamp ||
         (bound.timestamp == best_->timestamp && bound.offset < best_->offset);
}

Status RecordSearch::check_deadline() const {
  if (!query_.deadline.passed(loop_) && !query_.deadline.stopped()) return {};
  return make_error(ErrorCode::kRequestTimeOut, "timed out searching bucket {} by time; a retry continues",
                    log_.local().bucket());
}

}  // namespace strom::remote
