#include <algorithm>

#include "base/logging.h"
#include "format/batch_limits.h"
#include "log/log_internal.h"

namespace strom::log {

using format::LogBatchHeader;
using model::Offset;

namespace {

Error corrupt(std::string_view what) {
  return make_error(ErrorCode::kCorruptRecord, "corrupt records: {}", what);
}

Error behind_new_ones(const LogBatchHeader& batch) {
  return make_error(ErrorCode::kOutOfOrderSequence,
                    "duplicate batch {} of writer {} follows a new batch in the same request", batch.sequence,
                    batch.writer);
}

}  // namespace

async::Task<Result<AppendResult>> Log::append_as_leader(Slice records, AppendOptions options) {
  return append(std::move(records), AppendOrigin::kLeader, std::move(options));
}

async::Task<Result<AppendResult>> Log::append_as_follower(Slice records) {
  return append(std::move(records), AppendOrigin::kFollower, {});
}

async::Task<Result<AppendResult>> Log::append(Slice records, AppendOrigin origin, AppendOptions options) {
  Operation operation(*this);
  if (exclusive_) co_await wait_for_truncation();
  WriterCall call(*this);
  const AppendResult result =
      STROM_CO_TRY(begin_append(std::move(records), origin, std::move(options), call));
  if (result.duplicate) {
    // The originals may be in flight: until they are written, nobody can say that the batches are there
    // (INV-5).
    STROM_CO_TRY(co_await wait_until_written(result.next_offset));
  } else {
    STROM_CO_TRY(co_await call);
  }
  co_return result;
}

// All that happens before the writer has it, without a wait: later appends come behind it.
Result<AppendResult> Log::begin_append(Slice records, AppendOrigin origin, AppendOptions options,
                                       WriterCall& call) {
  STROM_TRY(usable());
  AppendPlan plan = STROM_TRY(plan_append(records.view(), origin, options));
  const Offset base = plan.originals.empty() ? plan.base : plan.originals.front().base_offset();
  if (plan.batches.empty()) {
    const WrittenBatch& last = plan.originals.back();
    return AppendResult{base, last.last_offset.next(), last.timestamp, true};
  }
  if (plan.skipped_bytes > 0) records = records.sub(plan.skipped_bytes, plan.bytes);
  if (origin == AppendOrigin::kLeader) {
    size_t position = 0;
    for (const LogBatchHeader& batch : plan.batches) {
      format::stamp(records.writable().subspan(position), batch.base_offset, batch.commit_timestamp);
      position += batch.size;
    }
  }
  plan.planned = std::move(options.planned);
  hand_over(std::move(records), plan, call);
  return AppendResult{base, plan.next, plan.timestamp, false};
}

Result<Log::AppendPlan> Log::plan_append(ByteView records, AppendOrigin origin,
                                         const AppendOptions& options) {
  const model::Timestamp now(clock_.wall_ms());
  AppendPlan plan(writers_, origin, options.may_resume);
  plan.base = plan.next = next_;
  plan.timestamp = std::max(next_min_timestamp_, now);
  plan.bytes = records.size();
  format::LogBatchIterator batches(records, format::PartialTail::kError);
  while (true) {
    auto more = batches.next();
    if (!more.ok()) return corrupt(more.error().message);
    if (!*more) break;
    if (options.check_crc) STROM_TRY(batches.batch().check_crc());
    LogBatchHeader batch = batches.batch().header();
    if (origin == AppendOrigin::kLeader) {
      if (static_cast<size_t>(batch.size) > format::kMaxLogBatchBytes) {
        return make_error(ErrorCode::kRecordTooLarge,
                          "a batch for bucket {} has {} bytes, the limit is {}; send smaller batches",
                          spec_.bucket, batch.size, format::kMaxLogBatchBytes);
      }
      if (options.follows || model::SourcePoint::is_source(batch.writer)) {
        STROM_TRY(writers_.sources().admit(batch, options.follows));
        if (batch.size != records.size()) return corrupt("expected a single batch after a source position");
      }
      batch.base_offset = plan.next;
      batch.commit_timestamp = plan.timestamp;
    } else if (batch.base_offset != plan.next) {
      return make_error(ErrorCode::kLogOffsetOutOfRange,
                        "the log of bucket {} ends at {}, can't append a batch at {}", spec_.bucket,
                        plan.next, batch.base_offset);
    }
    if (batch.has_writer()) {
      auto original = STROM_TRY(plan.update.add(
          batch.writer,
          {batch.sequence, batch.last_offset(), batch.last_offset_delta, batch.commit_timestamp},
          batch.transaction_role()));
      if (original && !plan.batches.empty()) return behind_new_ones(batch);
      if (original) {
        plan.originals.push_back(*original);
        plan.skipped_bytes += batch.size;
        continue;
      }
    }
    plan.next = batch.next_offset();
    plan.records += batch.record_count;
    plan.batches.push_back(batch);
  }
  if (plan.batches.empty() && plan.originals.empty()) return corrupt("no batch");
  plan.bytes -= plan.skipped_bytes;
  if (plan.bytes > kMaxSegmentBytes) return corrupt("more bytes than a segment can hold");
  if (origin == AppendOrigin::kFollower) {
    plan.timestamp = std::ranges::max(plan.batches, {}, &LogBatchHeader::commit_timestamp).commit_timestamp;
  }
  return plan;
}

void Log::hand_over(Slice records, AppendPlan& plan, WriterCall& call) {
  // The snapshot that ends a segment must not know of what follows.
  if (!active().has_room(plan.bytes, plan.next - 1, segment_config_) || transactions().is_segment_full())
    start_segment();
  plan.update.commit();
  SegmentAppend append{
      .segment = active().paths(), .position = active().assigned_bytes(), .records = std::move(records)};
  for (const LogBatchHeader& batch : plan.batches) {
    const uint64_t position = active().assigned_bytes();
    if (const auto time = record_time(batch, append.records.view().subspan(position - append.position)))
      active().time_spans().add(batch, *time, position);
    active().add(batch, spec_.config.index_interval_bytes);
  }
  if (active().time_spans().bytes() >= kUnindexedBytes)
    append.record_times = active().take_time_spans(kUnindexedBytes);
  if (active().offset_index().not_taken() >= kIndexEntriesPerWrite)
    append.offset_index = active().offset_index().take();
  if (active().time_index().not_taken() >= kIndexEntriesPerWrite)
    append.time_index = active().time_index().take();
  next_ = plan.next;
  next_min_timestamp_ = std::max(next_min_timestamp_, plan.timestamp);
  unchanged_ = false;
  const AppendEffect effect{.segment = &active(),
                            .bytes = plan.bytes,
                            .records = plan.records,
                            .next = plan.next,
                            .timestamp = plan.timestamp,
                            .offset_index_bytes = append.offset_index.bytes.size(),
                            .time_index_bytes = append.time_index.bytes.size()};
  if (plan.planned) plan.planned(plan.base, plan.next);
  call.submit({.work = std::move(append)}, effect);
}

void Log::written(const AppendEffect& effect) {
  effect.segment->written(effect.bytes);
  effect.segment->offset_index().written(effect.offset_index_bytes);
  effect.segment->time_index().written(effect.time_index_bytes);
  end_ = effect.next;
  max_timestamp_ = std::max(max_timestamp_, effect.timestamp);
  if (directory_.sync_before_ack()) durable_ = end_;
  counters_.appended_bytes += effect.bytes;
  bytes_since_snapshot_ += effect.bytes;
  records_since_flush_ += effect.records;
  if (records_since_flush_ >= spec_.config.flush_interval_messages) flush_soon();
  appended_.notify_all();
}

// Rare: not to be part of the frame of each append.
[[gnu::noinline]] async::Task<Status> Log::wait_until_written(model::Offset end) {
  while (end_ < end && !error_) co_await appended_.wait(async::Deadline{});
  if (end_ < end) co_return *error_;
  co_return Status();
}

bool Log::outruns_disk(uint64_t bytes) const {
  return first_waiting_ != end_waiting_ || is_behind(bytes);  // not to overtake those that wait
}

bool Log::is_behind(uint64_t bytes) const {
  const size_t count = segments_.size();
  return count > 1 && !segments_[count - 2]->sealed() &&
         !segments_.back()->has_room(bytes, next_, segment_config_) && !write_error();
}

async::Task<void> Log::wait_for_disk(uint64_t bytes) {
  constexpr int64_t kLongMs = 1000;
  Operation operation(*this);
  const uint64_t turn = end_waiting_++;
  const bool is_first = turn == first_waiting_;
  const int64_t since = clock_.monotonic_ns();
  flush_soon();
  while (!closing_ && (turn != first_waiting_ || is_behind(bytes))) co_await changed_.wait(async::Deadline{});
  if (++first_waiting_ != end_waiting_) changed_.notify_all();
  const int64_t waited_ms = (clock_.monotonic_ns() - since) / 1'000'000;
  if (is_first && waited_ms >= kLongMs) {
    log_info("log", "appends throttled by a slow disk bucket={} ms={}", spec_.bucket, waited_ms);
  }
}

// Ends the active segment and begins one at the next offset. The files follow, in order, on the writer. Their
// directory is synced by the next flush: on the writer, all appends to this disk would wait for what is on
// its way there.
void Log::start_segment() {
  Segment& old = active();
  const bool sync = directory_.sync_before_ack();
  old.finish_time_index();
  due_snapshots_.push_back(make_writer_snapshot(writers_, next_));
  writers_.transactions().start_segment(next_);
  bytes_since_snapshot_ = 0;
  segments_.push_back(std::make_unique<Segment>(spec_.path, next_));

  IndexWrite offsets = old.offset_index().take();
  IndexWrite times = old.time_index().take();
  const size_t offset_bytes = offsets.bytes.size();
  const size_t time_bytes = times.bytes.size();
  WriterTask task{.log = this, .loop = &loop_};
  task.work = WriterJob([&files = directory_.files(), offsets = std::move(offsets), times = std::move(times),
                         before = old.paths(), after = active().paths(), sync]() -> Status {
    STROM_TRY(write_index(files, before->offset_index, offsets));
    STROM_TRY(write_index(files, before->time_index, times));
    return sync ? create_segment(files, *after) : create_files(files, *after);
  });
  task.done = [this, &old, offset_bytes, time_bytes](const Status& status) {
    --tasks_;
    --rolls_;
    changed_.notify_all();
    if (!status.ok()) return fail(status.error());
    old.offset_index().written(offset_bytes);
    old.time_index().written(time_bytes);
    flush_soon();
  };
  ++tasks_;
  ++rolls_;
  new_files_ = new_files_ || !sync;
  unchanged_ = false;
  writer_.submit(std::move(task));
  save_time_spans(old, old.take_time_spans(kMinIndexedBytes));
}

void Log::flush_soon() {
  if (std::exchange(flush_scheduled_, true)) return;
  if (!scope_.spawn(flush_in_background())) flush_scheduled_ = false;
}

}  // namespace strom::log
