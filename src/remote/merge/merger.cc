#include "remote/merge/merger.h"

#include <algorithm>

#include "async/join.h"
#include "async/worker.h"
#include "base/crc32c.h"
#include "base/logging.h"
#include "base/uuid.h"
#include "remote/index_builder.h"
#include "remote/log_audit.h"
#include "remote/log_uploader.h"
#include "remote/record_times.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"
#include "remote/transaction_index.h"

namespace strom::remote {

using async::Task;
using model::RemoteSegment;
using model::local_paths::LogFileKind;

namespace {

constexpr size_t kMergeReadsAtOnce = 16;
// A bucket that is being written leaves its merges to the next upload, unless it has a backlog.
constexpr size_t kSegmentsWorthACommit = 32;
constexpr size_t kIdleSegmentsWorthACommit = 7;
constexpr int kRoundsUntilIdle = 20;
constexpr int kRoundsBeforeFirstMerge = 60;
constexpr int kRoundsAfterFailedMerge = 10;
// The round's uploads are not committed until its merges have ended.
constexpr async::Duration kMergeTimeout = std::chrono::minutes(1);

// Returns the snapshot at the end of `merged` with all its aborted ranges, or nothing if that is corrupt.
std::optional<Buffer> with_aborted(ByteView snapshot, const RemoteSegment& merged,
                                   std::vector<model::AbortedRange> aborted) {
  auto writers = log::parse_writer_snapshot(as_text(snapshot), merged.end);
  if (!writers.ok()) return std::nullopt;
  writers->transactions().set_aborted(merged.start, std::move(aborted));
  const std::string json = log::make_writer_snapshot(*writers, merged.end).json;
  return Buffer(json.begin(), json.end());
}

}  // namespace

// At this rate, deletions that wait two hours for a checkpoint still fit their queue.
void MergeBudget::start_round() {
  constexpr int64_t kSegmentsPerRound = 1024;
  segments_ = std::min(segments_ + kSegmentsPerRound, kMaxSegments);
}

bool MergeBudget::acquire(SegmentRun run) {
  if (segments_ <= 0) return false;
  bytes_ -= static_cast<int64_t>(bytes_of(run));
  if (bytes_ < 0) {
    release(run);
    return false;
  }
  segments_ -= std::ssize(run);
  return true;
}

struct Merger::Output {
  RemoteSegment segment;
  Buffer records = {};
  IndexBuilder indexes = {};
  std::vector<model::AbortedRange> aborted = {};

  // Appends the logical range of `source`. No CRC covers the base offsets, so they are checked too.
  Status add(const RemoteSegment& source, ByteView file) {
    format::LogBatchIterator batches(file, format::PartialTail::kError);
    while (segment.end < source.logical_end && STROM_TRY(batches.next())) {
      const format::LogBatchView& batch = batches.batch();
      if (batch.base_offset() < source.logical_start) continue;
      if (batch.base_offset() != segment.end) break;
      STROM_TRY(batch.check_crc());
      indexes.add(batch.header(), file.subspan(batches.position()), segment.start, records.size());
      append(records, file.subspan(batches.position(), batch.size()));
      segment.end = segment.logical_end = batch.next_offset();
      segment.min_schema = std::min(segment.min_schema.value_or(batch.schema()), batch.schema());
    }
    segment.bytes = records.size();
    segment.max_record_time = indexes.max_record_time();
    segment.max_timestamp = std::max(segment.max_timestamp, source.max_timestamp);
    if (segment.end == source.logical_end) return {};
    return make_error(ErrorCode::kCorruptRecord, "its batches reach offset {}, expected {}", segment.end,
                      source.logical_end);
  }
};

Merger::Merger(async::Runtime& runtime, TieredLog& log, const MergeConfig& config, const RemoteLog& committed,
               size_t expired)
    : runtime_(runtime), log_(log), store_(*log.store()), config_(config), directory_(committed.directory) {
  if (config.budget == nullptr || is_paused(committed) || log.audit().has_damage()) return;
  const std::vector<RemoteSegment>& segments = committed.manifest.segments;
  std::set<std::string>& excluded = log.activity().unmergeable;
  std::set<std::string> still_excluded;
  const model::Offset start = committed.manifest.contiguous_start(committed.manifest.end());
  // The last segment stays, because a leader without a local log continues from it.
  for (size_t i = expired; i + 1 < segments.size(); ++i) {
    const RemoteSegment& segment = segments[i];
    // Compaction may have stopped inside one of its batches.
    const bool is_cut = i > 0 && segments[i - 1].compacted && segment.start != segment.logical_start;
    if (excluded.contains(segment.id)) {
      still_excluded.insert(segment.id);
    } else if (!is_cut && segment.logical_start >= start && is_mergeable(segment, config.policy.max_bytes)) {
      candidates_.push_back(segment);
    }
  }
  excluded = std::move(still_excluded);
  const model::Timestamp now(runtime.clock().wall_ms());
  runs_ = plan_merges(candidates_, config.policy, now);
  const Millis idle_after = std::chrono::duration_cast<Millis>(config.round_interval) * kRoundsUntilIdle;
  is_idle_ = !segments.empty() && segments.back().max_timestamp <= now - idle_after.count();
}

// A server of an earlier version, or with other options, may have told clients to download small segments.
bool Merger::is_paused(const RemoteLog& committed) {
  std::optional<async::Instant>& from = log_.activity().merges_from;
  if (!from) {
    const bool may_have_downloads = !committed.manifest.segments.empty() &&
                                    log_.kind() == TieredLog::Kind::kTable &&
                                    !store_.reads_through(directory_);
    from = store_.loop().now() + config_.round_interval * (may_have_downloads ? kRoundsBeforeFirstMerge : 0);
  }
  return store_.loop().now() < *from;
}

bool Merger::is_worth_a_commit() const {
  size_t saved = 0;
  for (const SegmentRun run : runs_) saved += run.size() - 1;
  return saved >= (is_idle_ ? kIdleSegmentsWorthACommit : kSegmentsWorthACommit);
}

Task<std::vector<Merger::Merged>> Merger::run(std::function<bool()> cancelled) {
  cancelled_ = std::move(cancelled);
  deadline_ = async::Deadline::after(store_.loop(), kMergeTimeout);
  std::vector<Merged> merged;
  for (const SegmentRun sources : runs_) {
    if (!config_.budget->acquire(sources)) break;
    auto segment = co_await merge(sources);
    config_.budget->release(sources);
    if (!segment.ok()) {
      if (cancelled_()) break;
      log_.activity().merges_from = store_.loop().now() + config_.round_interval * kRoundsAfterFailedMerge;
      ++log_.activity().errors;
      log_warn("remote", "failed to merge remote segments, retrying bucket={} table={} reason={}",
               log_.local().bucket(), log_.path(), segment.error().message);
      break;
    }
    merged.push_back({*std::move(segment), {sources.begin(), sources.end()}});
  }
  co_return merged;
}

Task<Result<RemoteSegment>> Merger::merge(SegmentRun sources) {
  const uint64_t high = runtime_.random();
  const model::Offset start = sources.front().logical_start;
  Output output{.segment = {.id = make_uuid(high, runtime_.random()),
                            .start = start,
                            .end = start,
                            .logical_start = start,
                            .logical_end = start,
                            .max_timestamp = model::kNoTimestamp}};
  output.records.reserve(bytes_of(sources));
  for (size_t at = 0; at < sources.size(); at += kMergeReadsAtOnce) {
    const SegmentRun group = sources.subspan(at, std::min(kMergeReadsAtOnce, sources.size() - at));
    STROM_CO_TRY(co_await read_sources(group, output));
    if (cancelled_()) co_return LogUploader::cancelled_error();
  }
  STROM_CO_TRY(co_await unite_transactions(sources, output));
  const Status written = co_await write_files(output, sources.back());
  if (written.ok()) co_return output.segment;
  log_.activity().may_have_orphans = true;
  co_return written.error();
}

Task<Status> Merger::read_sources(SegmentRun sources, Output& output) {
  std::vector<Task<Result<Buffer>>> reads;
  for (const RemoteSegment& source : sources) {
    reads.push_back(store_.files().read_range(
        store_.loop(), segment_file(directory_, source, LogFileKind::kLog), 0, source.bytes, deadline_));
  }
  const std::vector<Result<Buffer>> files = co_await async::when_all(store_.loop(), std::move(reads));
  size_t at = 0;
  const auto add_all = [&]() -> Status {
    for (; at < sources.size(); ++at) {
      if (!files[at].ok()) return files[at].error();
      STROM_TRY(output.add(sources[at], *files[at]));
    }
    return {};
  };
  const Status added = co_await async::run_on(runtime_.pool(), store_.loop(), add_all);
  if (added.ok() || fs::is_transient(added.error())) co_return added;
  log_.audit().suspect(sources[at], output.segment.end);
  if (files[at].ok()) log_.activity().unmergeable.insert(sources[at].id);
  co_return in_context(added.error(), "segment {}", sources[at].id);
}

// If the sources' entries do not tell all, the merged segment's is unknown too, and readers find out.
Task<Status> Merger::unite_transactions(SegmentRun sources, Output& output) {
  model::SegmentTransactions& united = output.segment.transactions;
  const log::TransactionState& state = log_.local().transactions();
  const bool is_cut = sources.back().end != output.segment.end && (state.is_used() || !state.is_known());
  united.is_unknown = is_cut || std::ranges::any_of(sources, [](const RemoteSegment& one) {
                        return one.transactions.is_unknown;
                      });
  if (united.is_unknown) co_return Status();
  united.oldest_open = sources.back().transactions.oldest_open;
  for (const RemoteSegment& source : sources) {
    if (source.transactions.lowest_aborted == model::SegmentTransactions::kNone) continue;
    const auto ranges = STROM_CO_TRY(co_await log_.transaction_index().aborted_in(directory_, source));
    for (const model::AbortedRange& range : ranges) {
      output.aborted.push_back(range);
      united.lowest_aborted = std::min(united.lowest_aborted, range.first_offset);
    }
  }
  co_return Status();
}

Task<Status> Merger::write_files(Output& output, const RemoteSegment& last) {
  fs::FileSystem& files = store_.files();
  async::EventLoop& loop = store_.loop();
  const RemoteSegment& segment = output.segment;
  const auto write = [&](LogFileKind kind, Buffer content) {
    return files.write(loop, segment_file(directory_, segment, kind), std::move(content), deadline_);
  };
  const auto checksum_of = [&](ByteView bytes) {
    return async::run_on(runtime_.pool(), loop, [bytes] { return crc32c(bytes); });
  };
  const uint32_t checksum = co_await checksum_of(output.records);
  STROM_CO_TRY(co_await write(LogFileKind::kLog, std::move(output.records)));
  if (!is_small_object(directory_, segment)) {
    STROM_CO_TRY(co_await write(LogFileKind::kIndex, output.indexes.take_offset_index()));
    STROM_CO_TRY(co_await write(LogFileKind::kTimeIndex, output.indexes.take_time_index()));
    STROM_CO_TRY(co_await write_record_times(store_, directory_, segment, output.indexes.time_spans()));
  }
  if (last.end == segment.end) {
    auto writers = STROM_CO_TRY(
        co_await files.read(loop, segment_file(directory_, last, LogFileKind::kWriterSnapshot), deadline_));
    if (writers && !output.aborted.empty()) {
      const auto unite = [&] { return with_aborted(*writers, segment, std::move(output.aborted)); };
      writers = co_await async::run_on(runtime_.pool(), loop, unite);
    }
    if (writers) STROM_CO_TRY(co_await write(LogFileKind::kWriterSnapshot, *std::move(writers)));
  }
  // INV-7: the sources may be the only other copy of these rows.
  const std::string path = segment_file(directory_, segment, LogFileKind::kLog);
  const Buffer stored = STROM_CO_TRY(co_await files.read_range(loop, path, 0, segment.bytes + 1, deadline_));
  const uint32_t found = co_await checksum_of(stored);
  if (stored.size() == segment.bytes && found == checksum) co_return Status();
  co_return make_error(ErrorCode::kCorruptRecord,
                       "{} has {} bytes with checksum {:08x}, expected {} with {:08x}", path, stored.size(),
                       found, segment.bytes, checksum);
}

}  // namespace strom::remote
