#include "remote/transaction_index.h"

#include <algorithm>
#include <utility>

#include "async/worker.h"
#include "log/log_directory.h"
#include "remote/loss.h"
#include "remote/manifest_rebuild.h"
#include "remote/writer_rebuild.h"

namespace strom::remote {

using async::Task;
using model::AbortedRange;
using model::Offset;
using model::SegmentTransactions;

namespace {

// Adds the ranges that start before `before` and have their markers in `markers`.
void add_aborted(TransactionIndex::Ranges& found, const TransactionIndex::Ranges& ranges, OffsetRange markers,
                 Offset before) {
  for (auto range = std::ranges::lower_bound(ranges, markers.from, {}, &AbortedRange::marker_offset);
       range != ranges.end() && range->marker_offset < markers.to; ++range) {
    if (range->first_offset < before) found.push_back(*range);
  }
}

SegmentTransactions summarize_state(const log::TransactionState& state) {
  SegmentTransactions summary;
  for (const AbortedRange& range : state.history().aborted)
    summary.lowest_aborted = std::min(summary.lowest_aborted, range.first_offset);
  if (!state.open().empty()) summary.oldest_open = state.open().begin()->first;
  return summary;
}

}  // namespace

TransactionIndex::Part TransactionIndex::local_part(const log::SegmentInfo& segment) const {
  const uint64_t generation = log_.local().version().generation;
  return {fmt::format("{}/{}", generation, segment.base_offset), segment.base_offset, segment.end_offset,
          generation};
}

TransactionIndex::Part TransactionIndex::remote_part(std::string directory, model::RemoteSegment segment) {
  Part part{fmt::format("{}/{}/{}", segment.id, segment.logical_start, segment.logical_end),
            segment.logical_start, segment.logical_end};
  part.directory = std::move(directory);
  part.remote = std::move(segment);
  return part;
}

Task<Result<TransactionIndex::Part>> TransactionIndex::remote_part_at(Offset offset) {
  if (log_.store() != nullptr) {
    const auto remote = STROM_CO_TRY(co_await log_.remote());
    if (const model::RemoteSegment* segment = remote->manifest.find(offset))
      co_return remote_part(remote->directory, *segment);
  }
  co_return make_error(ErrorCode::kLogOffsetOutOfRange, "bucket {} no longer has offset {}",
                       log_.local().bucket(), offset);
}

// Segments may move between the tiers during any wait, so each step looks its segment up again.
Task<Result<TransactionIndex::Found>> TransactionIndex::find(Offset from, Offset to) {
  const log::Log& local = log_.local();
  if (!local.transactions().is_known()) {
    co_return make_error(ErrorCode::kStorage, "bucket {} is rebuilding its lost writer snapshots; retry",
                         local.bucket());
  }
  Found found;
  for (Offset at = from; from < to && at <= local.transactions().history().last_abort;) {
    Part part;
    if (at < local.start_offset()) {
      part = STROM_CO_TRY(co_await remote_part_at(at));
      found.has_met_base = found.has_met_base || (part.remote && part.remote->compacted);
    } else if (const log::SegmentInfo segment = local.segment_of(at); !segment.active) {
      part = local_part(segment);
    } else {
      add_aborted(found.ranges, local.transactions().history().aborted, {at, Offset(INT64_MAX)}, to);
      break;
    }
    const SegmentTransactions summary = STROM_CO_TRY(co_await summary_of(part));
    if (summary.lowest_aborted < to) {
      const auto loaded = STROM_CO_TRY(co_await load(part));
      add_aborted(found.ranges, loaded->ranges, {at, part.end}, to);
    }
    if (part.end >= to && part.ends_with_file() && summary.oldest_open >= to) break;
    at = part.end;
  }
  co_return found;
}

Task<SegmentTransactions> TransactionIndex::summarize(log::SegmentInfo segment) {
  const log::TransactionState& state = log_.local().transactions();
  if (log_.kind() == TieredLog::Kind::kTable) co_return SegmentTransactions();
  if (!state.is_known()) co_return SegmentTransactions{.is_unknown = true};
  if (!state.is_used()) co_return SegmentTransactions();
  const Part part = local_part(segment);
  const Result<SegmentTransactions> summary = co_await summary_of(part);
  co_return summary.ok() ? *summary : SegmentTransactions{.is_unknown = true};
}

Task<Result<TransactionIndex::Ranges>> TransactionIndex::aborted_in(std::string directory,
                                                                    model::RemoteSegment segment) {
  const Part part = remote_part(std::move(directory), std::move(segment));
  const SegmentTransactions summary = STROM_CO_TRY(co_await summary_of(part));
  Ranges ranges;
  if (summary.lowest_aborted == SegmentTransactions::kNone) co_return ranges;
  const auto loaded = STROM_CO_TRY(co_await load(part));
  add_aborted(ranges, loaded->ranges, {part.start, part.end}, part.end);
  co_return ranges;
}

Task<Result<Offset>> TransactionIndex::stable_end(std::shared_ptr<const RemoteLog> remote) {
  const Offset end = remote->manifest.end();
  const log::TransactionState& state = log_.local().transactions();
  if (remote->manifest.segments.empty() || (state.is_known() && !state.is_used())) co_return end;
  const Part part = remote_part(remote->directory, remote->manifest.segments.back());
  if (part.ends_with_file()) {
    const SegmentTransactions summary = STROM_CO_TRY(co_await summary_of(part));
    co_return std::min(end, summary.oldest_open);
  }
  const log::TransactionState at_end = STROM_CO_TRY(co_await rebuild(part));
  co_return std::min(end, summarize_state(at_end).oldest_open);
}

Task<Result<SegmentTransactions>> TransactionIndex::summary_of(const Part& part) {
  if (part.remote && !part.remote->transactions.is_unknown && !is_placeholder(*part.remote))
    co_return part.remote->transactions;
  if (const auto known = summaries_.find(part.key); known != summaries_.end()) co_return known->second;
  const auto loaded = STROM_CO_TRY(co_await load(part));
  co_return loaded->summary;
}

Task<Result<std::shared_ptr<const TransactionIndex::Loaded>>> TransactionIndex::load(const Part& part) {
  for (const std::shared_ptr<const Loaded>& loaded : loaded_) {
    if (loaded->key == part.key) co_return loaded;
  }
  log::Log& local = log_.local();
  auto reading = part.remote ? read_remote_writers(*log_.store(), part.directory, *part.remote)
                             : local.writers_at(part.end);
  std::string text = STROM_CO_TRY(co_await std::move(reading));
  auto parse = [text = std::move(text), end = part.remote ? part.remote->end : part.end] {
    return log::parse_snapshot_transactions(text, end);
  };
  auto state = co_await async::run_on(local.directory().runtime().pool(), loop_, std::move(parse));
  if (!state.ok() || !state->is_known() || state->history().aborted_from > part.start)
    state = STROM_CO_TRY(co_await rebuild(part));
  if (!part.remote && part.generation != local.version().generation)
    co_return make_error(ErrorCode::kStorage, "the log of bucket {} was truncated; retry", local.bucket());
  auto loaded =
      std::make_shared<const Loaded>(Loaded{part.key, summarize_state(*state), state->history().aborted});
  if (summaries_.size() == kCachedSummaries) summaries_.clear();
  summaries_[part.key] = loaded->summary;
  if (loaded->ranges.empty()) co_return loaded;
  if (loaded_.size() == kCachedRanges) loaded_.pop_front();
  loaded_.push_back(loaded);
  co_return loaded;
}

// A rebuild may read a whole segment, so readers that retry must not start more of them.
Task<Result<log::TransactionState>> TransactionIndex::rebuild(const Part& part) {
  log::Log& local = log_.local();
  if (std::exchange(rebuilds_, true)) {
    co_return make_error(ErrorCode::kStorage, "bucket {} is rebuilding a lost writer snapshot; retry",
                         local.bucket());
  }
  WriterRebuild request{.aborted_from = part.start, .end = part.end};
  Result<log::WriterState> writers = co_await rebuild_writers(loop_, log_, std::move(request));
  rebuilds_ = false;
  if (!writers.ok()) {
    if (part.remote) log_.invalidate();  // A follower learns of a merge only in this way.
    co_return in_context(writers.error(), "failed to rebuild the writer snapshot at offset {}", part.end);
  }
  if (!part.remote) {
    auto make = [&state = *writers, end = part.end] { return log::make_writer_snapshot(state, end); };
    log::WriterSnapshot snapshot = co_await async::run_on(local.directory().runtime().pool(), loop_, make);
    (void)co_await local.store_writers(std::move(snapshot), part.generation);  // Else it is rebuilt again.
  }
  co_return std::move(writers->transactions());
}

}  // namespace strom::remote
