#include "remote/compaction/compactor.h"

#include <algorithm>

#include "async/worker.h"
#include "base/logging.h"
#include "base/uuid.h"
#include "kafka/sparse_batch.h"
#include "remote/log_audit.h"
#include "remote/record_times.h"
#include "remote/writer_rebuild.h"

namespace strom::remote {

using async::Task;
using model::Offset;
using model::RemoteSegment;
using model::local_paths::LogFileKind;

namespace {

// Segments expire as a whole, so one may hold the records of at most this fraction of the TTL.
constexpr int64_t kSegmentsPerTtl = 4;

// Adds the keys in `range` until the map is full, and returns the first offset that it did not look at. Like
// BaseWriter::add(), it limits the bytes that it decompresses.
Result<Offset> add_keys(KeyMap& keys, ByteView batches, OffsetRange range, const kafka::HiddenBatches& hidden,
                        bool& is_full) {
  format::LogBatchIterator iterator(batches, format::PartialTail::kError);
  size_t bytes = 0;
  while (!is_full && range.from < range.to && bytes < kafka::kMaxBatchBytes && STROM_TRY(iterator.next())) {
    Offset next = std::min(iterator.batch().next_offset(), range.to);
    if (hidden.contains(iterator.batch().header())) {
      range.from = next;
      continue;
    }
    STROM_TRY(kafka::visit_records(iterator.batch(), [&](const kafka::Record& record) {
      bytes += record.encoded.size();
      if (record.offset < range.from || record.offset >= next || !record.key) return;
      if (keys.put(*record.key, record.offset)) return;
      is_full = true;
      next = record.offset;
    }));
    range.from = next;
  }
  return range.from;
}

Result<bool> has_transactional_batch(ByteView batches) {
  format::LogBatchIterator iterator(batches, format::PartialTail::kError);
  while (STROM_TRY(iterator.next())) {
    if (iterator.batch().header().is_transactional()) return true;
  }
  return false;
}

}  // namespace

Compactor::Compactor(async::Runtime& runtime, TieredLog& log, const UploadMetrics& metrics,
                     LogUploader::Round round, Config config)
    : runtime_(runtime),
      log_(log),
      store_(*log.store()),
      metrics_(metrics),
      round_(std::move(round)),
      config_(std::move(config)) {
  if (round_.retention.keeps_tombstones) config_.topic.delete_retention = Millis::max();
}

Task<Status> Compactor::run() {
  input_ = STROM_CO_TRY(co_await log_.remote());
  // A restore has only the remote log, and aborts what is open at its end. Such a record must replace none.
  Retention retention = round_.retention;
  retention.lake_end = std::min(retention.lake_end, STROM_CO_TRY(co_await log_.stable_end(input_)));
  const auto plan = plan_compaction(input_->manifest, log_.local().start_offset(), config_.topic, retention);
  if (!plan || log_.audit().has_damage()) co_return Status();
  const Status done = co_await compact(*plan);
  co_return superseded_ ? Status() : done;
}

Task<Status> Compactor::compact(CompactionPlan plan) {
  const Offset end = STROM_CO_TRY(co_await map_keys(plan));
  for (Offset from = plan.start; from < end;) {
    const RemoteSegment& segment = *input_->manifest.find(from);
    const bool must_read =
        keys_->size() > 0 || !is_clean(segment) ||
        is_tombstone_expired(segment.compacted->oldest_tombstone, config_.topic, round_.retention.now);
    if (must_read) {
      from = STROM_CO_TRY(co_await rewrite(from, end));
    } else {
      from = segment.logical_end;
    }
  }
  log_info("remote", "compacted remote log bucket={} table={} end={} keys={} removed={} written_bytes={}",
           input_->manifest.bucket, log_.path(), end, keys_->size(), totals_.removed_records,
           totals_.written_bytes);
  co_return Status();
}

Task<Result<Offset>> Compactor::map_keys(CompactionPlan plan) {
  keys_.emplace(KeyMap::Config{.max_bytes = config_.map_bytes,
                               .max_keys = plan.dirty_end - plan.dirty_start,
                               .secret = {runtime_.random(), runtime_.random()}});
  bool is_full = false;
  Offset next = plan.dirty_start;
  const ReadAhead ahead{store_, blocks_, input_->directory, input_->manifest.segments, plan.dirty_end};
  while (!is_full && next < plan.dirty_end) {
    const RemoteSegment& segment = *input_->manifest.find(next);
    SegmentReader reader(ahead, segment);
    const Consumer add = [&](ByteView batches, Offset from, const kafka::HiddenBatches& hidden) {
      return add_keys(*keys_, batches, {from, segment.logical_end}, hidden, is_full);
    };
    while (!is_full && next < segment.logical_end) next = STROM_CO_TRY(co_await consume(reader, next, add));
  }
  co_return next;
}

Task<Result<Offset>> Compactor::consume(SegmentReader& reader, Offset from, Consumer consumer) {
  if (round_.cancelled()) co_return LogUploader::cancelled_error();
  const log::ReadRequest request{
      .from = from, .upper_bound = Offset(INT64_MAX), .max_bytes = config_.read_bytes};
  const auto read = co_await reader.read(request);
  if (!read.ok()) {
    const auto current = co_await log_.remote();
    superseded_ = current.ok() && !is_unchanged(**current, {from, from + 1});
    if (!superseded_) log_.audit().suspect(*input_->manifest.find(from), from);
    co_return read.error();
  }
  STROM_CHECK(read->next_offset > from, "a read of bucket {} at {} returned nothing", log_.local().bucket(),
              from);
  kafka::HiddenBatches hidden;
  if (STROM_CO_TRY(has_transactional_batch(read->records.view()))) {
    auto aborted = STROM_CO_TRY(co_await log_.aborted(from, read->next_offset));
    hidden = kafka::HiddenBatches(std::move(aborted));
  }
  co_return co_await async::run_on(runtime_.pool(), store_.loop(),
                                   [&] { return consumer(read->records.view(), from, hidden); });
}

Task<Result<Offset>> Compactor::rewrite(Offset from, Offset end) {
  const RemoteSegment& first = *input_->manifest.find(from);
  // An index entry has 31 bits for an offset.
  end = from + std::min<int64_t>(end - from, INT32_MAX);
  BaseWriter writer(from, *keys_, config_.topic, model::Timestamp(runtime_.clock().wall_ms()));
  const ReadAhead ahead{store_, blocks_, input_->directory, input_->manifest.segments, end};
  for (const RemoteSegment* segment = &first;; segment = input_->manifest.find(writer.end())) {
    SegmentReader reader(ahead, *segment);
    const Offset until = std::min(segment->logical_end, end);
    const Consumer add = [&](ByteView batches, Offset, const kafka::HiddenBatches& hidden) -> Result<Offset> {
      STROM_TRY(writer.add(batches, until, hidden));
      return writer.end();
    };
    // A clean segment is never cut, since its remainder would have no record count.
    while (writer.end() < until && (is_clean(*segment) || writer.size() < config_.segment_bytes))
      STROM_CO_TRY(co_await consume(reader, writer.end(), add));
    if (writer.end() == end || !may_join(writer, *input_->manifest.find(writer.end()))) break;
  }
  const Offset next = writer.end();
  if (is_clean(first) && from == first.start && next == first.end && writer.removed_records() == 0)
    co_return next;
  const int64_t removed = writer.removed_records();
  STROM_CO_TRY(co_await commit(std::move(writer).finish()));
  totals_.removed_records += removed;
  co_return next;
}

bool Compactor::may_join(const BaseWriter& writer, const RemoteSegment& next) const {
  const int64_t ttl = round_.retention.ttl.count();
  return writer.size() + (is_clean(next) ? next.bytes : 1) <= config_.segment_bytes &&
         next.logical_end - writer.start() <= INT32_MAX &&
         (ttl <= 0 || next.max_timestamp - writer.first_timestamp() <= ttl / kSegmentsPerTtl);
}

bool Compactor::is_unchanged(const RemoteLog& current, OffsetRange range) const {
  if (current.rebuilt || current.directory != input_->directory) return false;
  while (range.from < range.to) {
    const RemoteSegment& before = *input_->manifest.find(range.from);
    const RemoteSegment* now = current.manifest.find(range.from);
    if (now == nullptr || now->id != before.id || now->logical_end != before.logical_end) return false;
    range.from = before.logical_end;
  }
  return true;
}

// The turn keeps the orphan cleanup away from files that are written but not committed yet.
Task<Status> Compactor::commit(BaseWriter::Output output) {
  const uint64_t high = runtime_.random();
  output.segment.id = make_uuid(high, runtime_.random());
  const RemoteSegment segment = output.segment;
  const auto turn = co_await log_.audit().take_turn();
  if (round_.cancelled()) co_return LogUploader::cancelled_error();
  const auto current = STROM_CO_TRY(co_await log_.remote());
  superseded_ = log_.audit().has_damage() || !is_unchanged(*current, {segment.start, segment.end}) ||
                current->manifest.find(segment.start)->logical_start != segment.start;
  if (superseded_) co_return make_error(ErrorCode::kInvalidUpdateVersion, "the remote log has changed");
  Status done = co_await write_files(std::move(output));
  LogUploader uploader(runtime_, log_, metrics_, round_);
  if (done.ok()) done = co_await uploader.replace(current, segment);
  if (!done.ok()) {
    log_.activity().may_have_orphans = true;
    co_return done;
  }
  ++totals_.commits;
  totals_.written_bytes += segment.bytes;
  co_return Status();
}

Task<Status> Compactor::write_files(BaseWriter::Output output) {
  const auto write = [&](LogFileKind kind, Buffer content) {
    return store_.files().write(store_.loop(), segment_file(input_->directory, output.segment, kind),
                                std::move(content));
  };
  STROM_CO_TRY(co_await write(LogFileKind::kLog, std::move(output.records)));
  STROM_CO_TRY(co_await write(LogFileKind::kIndex, std::move(output.offset_index)));
  STROM_CO_TRY(co_await write(LogFileKind::kTimeIndex, std::move(output.time_index)));
  STROM_CO_TRY(
      co_await write_record_times(store_, input_->directory, output.segment, std::move(output.time_spans)));
  // A leader that has lost its log continues with the producers' sequence numbers from this snapshot.
  const RemoteSegment& last = *input_->manifest.find(output.segment.end - 1);
  if (last.end != output.segment.end) co_return Status();
  const std::string writers = STROM_CO_TRY(co_await read_remote_writers(store_, input_->directory, last));
  if (!writers.empty())
    STROM_CO_TRY(co_await write(LogFileKind::kWriterSnapshot, Buffer(writers.begin(), writers.end())));
  co_return Status();
}

}  // namespace strom::remote
