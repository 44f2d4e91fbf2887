#include "replica/wal_recovery.h"

#include <algorithm>
#include <charconv>

#include "base/logging.h"
#include "log/discard.h"
#include "log/log_salvage.h"
#include "remote/log_audit.h"
#include "remote/tiered_log.h"
#include "remote/writer_rebuild.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

constexpr std::string_view kCacheEpochFile = "leader-epoch";

// Whether no row has been consolidated since that loss epoch began.
bool is_at_loss(const model::WalTail& tail, model::LeaderEpoch loss_epoch) {
  if (loss_epoch != tail.last_epoch() || tail.spans.empty()) return loss_epoch > tail.last_epoch();
  return tail.consolidated <= tail.spans.back().start;
}

}  // namespace

Result<model::LeaderEpoch> cached_epoch(async::Disk& disk, const std::string& directory) {
  const std::string path = async::join_path(directory, kCacheEpochFile);
  if (!STROM_TRY(disk.status(path))) return model::LeaderEpoch(-1);
  const std::string text = to_string(STROM_TRY(disk.read_file(path)));
  int32_t epoch = -1;
  std::from_chars(text.data(), text.data() + text.size(), epoch);
  return model::LeaderEpoch(epoch);
}

Task<Status> label_cache(async::EventLoop& loop, const log::Log& log, model::LeaderEpoch epoch) {
  async::Runtime& runtime = log.directory().runtime();
  co_return co_await async::run_on(runtime.pool(), loop, [&] {
    return runtime.disk().replace_file(async::join_path(log.path(), kCacheEpochFile),
                                       as_bytes(fmt::to_string(epoch.value)));
  });
}

Task<Result<std::unique_ptr<log::Log>>> WalRecovery::run() {
  const Status recovered = co_await recover();
  if (recovered.ok()) co_return std::move(log_);
  if (log_ != nullptr) {
    found_end_ = log_->end_offset();
    (void)co_await log_->close();  // A log that fails to close is recovered when it opens.
  }
  co_return recovered.error();
}

Task<Status> WalRecovery::recover() {
  // Without a directory for a new cache, the old one stays for the next start.
  if (const auto offline = directories_.offline()) co_return *offline;
  const Offset consolidated = request_.tail.consolidated;
  if (request_.order.accept_loss) STROM_CO_TRY(co_await seal_last_span());
  if (!STROM_CO_TRY(co_await open_cache())) {
    request_.own_end.reset();
    STROM_CO_TRY(co_await discard_cache());
    STROM_CO_TRY(co_await open_log());
    verified_ = consolidated;
    if (consolidated > Offset(0)) {
      auto writers = co_await outlast_outage(remote_.loop(), stop_, [this] { return read_writers(); });
      // A new loss epoch tells writers and sources to start again.
      if (writers.code() == ErrorCode::kCorruptRecord &&
          is_at_loss(request_.tail, request_.order.state.loss_epoch))
        writers = std::string();
      if (!writers.ok()) co_return writers.error();
      STROM_CO_TRY(co_await log_->truncate_fully_and_start_at(consolidated, *std::move(writers)));
    }
  }
  // A leader knows what it has acknowledged, so it can succeed itself whatever the store has lost.
  const Status replayed = co_await replay_spans();
  has_only_copy_ =
      replayed.code() == ErrorCode::kCorruptRecord && request_.own_end && verified_ >= *request_.own_end;
  if (!has_only_copy_) STROM_CO_TRY(replayed);
  if (verified_ < request_.order.snapshot_offset) {
    co_return make_error(ErrorCode::kCorruptRecord,
                         "the write-ahead log ends at offset {}, before the KV snapshot at {}", verified_,
                         request_.order.snapshot_offset);
  }
  if (verified_ < log_->end_offset()) {
    log_info("replica",
             "discarding cached rows that the write-ahead log lacks bucket={} table={} start={} end={}",
             request_.order.bucket, request_.order.path, verified_, log_->end_offset());
  }
  // A leader that succeeds itself with all its rows has lost no marker.
  const bool has_own_rows = request_.own_end && verified_ >= *request_.own_end;
  const model::LeaderEpoch loss_epoch = request_.order.state.loss_epoch;
  log_->set_lost_at(has_own_rows && loss_epoch > request_.tail.last_epoch()
                        ? request_.tail.lost_at
                        : request_.tail.loss_offset(loss_epoch, verified_));
  const bool is_after_loss = !has_own_rows && loss_epoch > request_.tail.last_epoch();
  co_return co_await log::discard_from(
      *log_, verified_,
      {.reason = fmt::format("after a loss, the write-ahead log ends at offset {}", verified_),
       .proof = is_after_loss ? log::Proof::kNone : log::Proof::kUnacknowledged,
       .from = verified_,
       .high_watermark = log_->directory().high_watermarks().get(log_->bucket()).value_or(Offset(0))},
      log::WithStore::kNo);
}

Task<Status> WalRecovery::open_log() {
  const Leadership& order = request_.order;
  log::LogDirectory& directory = *STROM_CO_TRY(directories_.place(
      {.table = order.path, .bucket = order.bucket, .has_state = request_.has_state, .is_new = true}));
  log::LogSpec spec = request_.spec;
  spec.path = directory.bucket_path(order.path, order.bucket);
  log_ = STROM_CO_TRY(co_await log::Log::open(directory, remote_.loop(), std::move(spec)));
  co_return Status();
}

// The log of the last term is the bucket's history, up to any offset that is known to have committed. An
// older one, as on a disk that was rolled back, may differ from it.
Task<Result<bool>> WalRecovery::open_cache() {
  const Leadership& order = request_.order;
  const model::WalTail& tail = request_.tail;
  if (request_.is_cache_damaged || tail.spans.empty() || directories_.find(order.bucket) == nullptr ||
      model::wal_stream_owner(tail.spans.back().stream) != order.state.leader)
    co_return false;
  // A directory that is offline stays so until a restart, and the bucket can continue in another.
  if (directories_.find(order.bucket)->offline()) co_return false;
  if (const Status opened = co_await open_log(); !opened.ok()) {
    STROM_CO_TRY(log::decide_discard({.reads = opened}));
    co_return false;
  }
  const Offset checkpoint = log_->directory().high_watermarks().get(order.bucket).value_or(Offset(0));
  verified_ =
      std::min(log_->end_offset(),
               request_.own_end.value_or(std::max({checkpoint, tail.consolidated, tail.spans.back().start})));
  if (log_->start_offset() > tail.consolidated || verified_ < tail.consolidated) co_return false;
  // A crash right after a roll leaves no writer snapshot, without which a segment cannot be consolidated.
  async::Runtime& runtime = log_->directory().runtime();
  co_return co_await async::run_on(
      runtime.pool(), remote_.loop(), [&, segments = log_->segments()]() -> Result<bool> {
        for (const log::SegmentInfo& segment : segments) {
          if (segment.base_offset <= tail.consolidated) continue;
          if (!STROM_TRY(runtime.disk().status(log::snapshot_path(log_->path(), segment.base_offset))))
            return false;
        }
        return STROM_TRY(cached_epoch(runtime.disk(), log_->path())) >= tail.last_epoch();
      });
}

// The cache stays in place until a replay without a log has shown what the write-ahead log has.
Task<Status> WalRecovery::discard_cache() {
  if (log_ != nullptr) (void)co_await log_->close();  // Its files are about to go.
  log_.reset();
  const Leadership& order = request_.order;
  if (log::LogDirectory* directory = directories_.find(order.bucket)) {
    verified_ = request_.tail.consolidated;
    log::Evidence evidence{.reason = "the write-ahead log may lack rows of this cache",
                           .proof = log::Proof::kUnacknowledged};
    evidence.reads = co_await replay_spans();
    evidence.from = verified_;
    evidence.high_watermark = directory->high_watermarks().get(order.bucket).value_or(Offset(0));
    async::Disk& disk = directory->runtime().disk();
    const std::string path = directory->bucket_path(order.path, order.bucket);
    auto discard = [&]() -> Status {
      const Offset end = disk.may_exist(path) ? STROM_TRY(log::last_segment_end(disk, path)) : Offset(0);
      const model::LeaderEpoch led = STROM_TRY(cached_epoch(disk, path));
      // Each attempt on a damaged stream leaves such a cache, which has nothing past the damage.
      if (evidence.reads.code() == ErrorCode::kCorruptRecord && led.value < 0 && end <= verified_)
        evidence.reads = {};
      // The checkpoint lags, so a loss may have taken any row of the cache.
      if (led.value >= 0 && led < order.state.loss_epoch) {
        evidence.from = std::min(verified_, request_.tail.loss_offset(order.state.loss_epoch, verified_));
        evidence.high_watermark = std::max(evidence.high_watermark, end);
      }
      return log::discard_log(*directory, order.bucket, evidence);
    };
    STROM_CO_TRY(co_await async::run_on(directory->runtime().pool(), remote_.loop(), discard));
  }
  for (const auto& directory : directories_.all()) directory->high_watermarks().erase(order.bucket);
  co_return Status();
}

// Without the state of the writers, a batch that a client repeats would be appended twice (INV-5).
Task<Result<std::string>> WalRecovery::read_writers() {
  remote::TieredLog tiers(remote_.loop(), &remote_, request_.order.path, *log_);
  const auto remote = co_await tiers.remote();
  if (!remote.ok()) {
    const Status lost = co_await tiers.audit().confirm_lost_manifest(remote.error());
    if (lost.ok()) co_return Error{ErrorCode::kCorruptRecord, remote.error().message};
    log_warn("replica", "failed to read the remote manifest, retrying bucket={} reason={}",
             request_.order.bucket, lost.error().message);
    co_return Error{ErrorCode::kRequestTimeOut, lost.error().message};
  }
  const model::RemoteLogManifest& manifest = (*remote)->manifest;
  const Offset end = request_.tail.consolidated;
  if (has_had_loss() && manifest.copied_end < end) co_return std::string();  // The log continued past a gap.
  std::string writers = manifest.writers;
  // A rebuilt manifest has none.
  if (const model::RemoteSegment* last = manifest.find(end - 1); last != nullptr && writers.empty())
    writers = STROM_CO_TRY(co_await remote::read_remote_writers(remote_, (*remote)->directory, *last));
  if (manifest.copied_end == end && log::parse_writer_snapshot(writers, end).ok()) co_return writers;
  // After the rebuild of a topic's manifest, the replay starts at a snapshot or at the start of the log.
  if (manifest.end() == end && manifest.segments.back().transactions.is_unknown) {
    STROM_CO_TRY(co_await log_->truncate_fully_and_start_at(end));
    remote::WriterRebuild request{
        .aborted_from = end, .end = end, .cancelled = [this] { return stop_.stop_requested(); }};
    const log::WriterState rebuilt =
        STROM_CO_TRY(co_await remote::rebuild_writers(remote_.loop(), tiers, std::move(request)));
    co_return log::make_writer_snapshot(rebuilt, end).json;
  }
  co_return make_error(ErrorCode::kCorruptRecord, "the remote log in {} lacks the writer state at offset {}",
                       (*remote)->directory, end);
}

// Damage in an earlier span ends the replay before it has sealed the last.
Task<Status> WalRecovery::seal_last_span() {
  const std::vector<model::WalSpan>& spans = request_.tail.spans;
  if (spans.empty() || spans.back().stream.empty()) co_return Status();
  const remote::wal::Replay nothing{.term = {request_.order.bucket, spans.back().epoch},
                                    .from = Offset(INT64_MAX),
                                    .until = std::nullopt,
                                    .sink = nullptr};
  const Status sealed = co_await outlast_outage(remote_.loop(), stop_,
                                                [&] { return wal_.replay(spans.back().stream, nothing); });
  co_return sealed.code() == ErrorCode::kCorruptRecord ? Status() : sealed;
}

Task<Status> WalRecovery::replay_spans() {
  const std::vector<model::WalSpan>& spans = request_.tail.spans;
  for (size_t i = 0; i < spans.size(); ++i) {
    const model::WalSpan& span = spans[i];
    const auto until = i + 1 < spans.size() ? std::optional(spans[i + 1].start) : std::nullopt;
    if (verified_ < span.start) {
      co_return make_error(ErrorCode::kCorruptRecord, "remote storage lacks the offsets {} to {}", verified_,
                           span.start - 1);
    }
    if (span.stream.empty() || (until && verified_ >= *until)) continue;
    STROM_CO_TRY(co_await outlast_outage(remote_.loop(), stop_, [&] {
      return wal_.replay(span.stream, {.term = {request_.order.bucket, span.epoch},
                                       .from = verified_,
                                       .until = until,
                                       .sink = [this](Slice batches) { return take(std::move(batches)); }});
    }));
  }
  co_return Status();
}

// Cached batches stay as long as they match: if the stream turns out to be damaged, they are the only copy.
Task<Status> WalRecovery::take(Slice batches) {
  if (stop_.stop_requested())
    co_return make_error(ErrorCode::kFencedLeaderEpoch, "the recovery was interrupted");
  if (log_ == nullptr) {
    format::LogBatchIterator each(batches.view(), format::PartialTail::kError);
    while (STROM_CO_TRY(each.next())) verified_ = each.batch().next_offset();
    co_return Status();
  }
  while (!batches.empty() && verified_ < log_->end_offset()) {
    const auto cached = co_await log_->read(
        {.from = verified_, .upper_bound = log_->end_offset(), .max_bytes = batches.size()});
    if (!cached.ok() || cached->records.empty() ||
        !as_text(batches.view()).starts_with(as_text(cached->records.view()))) {
      log::Evidence evidence{
          .reason = fmt::format("the cache differs from the write-ahead log at offset {}", verified_)};
      if (!cached.ok() && log_->damaged_segments() == 0) evidence.reads = cached.error();
      STROM_CO_TRY(co_await log::discard_from(*log_, verified_, std::move(evidence), log::WithStore::kNo));
      break;
    }
    batches = batches.sub(cached->records.size(), batches.size() - cached->records.size());
    verified_ = cached->next_offset;
  }
  if (!batches.empty()) verified_ = STROM_CO_TRY(co_await log_->append_as_follower(batches)).next_offset;
  co_return Status();
}

}  // namespace strom::replica
