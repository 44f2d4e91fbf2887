#include "remote/writer_rebuild.h"

#include <algorithm>

#include "async/worker.h"
#include "base/logging.h"
#include "fs/uri.h"
#include "log/log_directory.h"
#include "remote/manifest_rebuild.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"

namespace strom::remote {

using async::Task;
using model::Offset;
using model::RemoteSegment;

namespace {

constexpr size_t kWriterReplayBytes = 1 << 20;

bool may_have_aborts(const RemoteSegment& segment) {
  return segment.transactions.is_unknown ||
         segment.transactions.lowest_aborted != model::SegmentTransactions::kNone;
}

class WriterReplay {
 public:
  WriterReplay(async::EventLoop& loop, TieredLog& log, WriterRebuild request)
      : loop_(loop),
        log_(log),
        local_(log.local()),
        request_(std::move(request)),
        local_start_(local_.start_offset()),
        at_(request_.aborted_from) {}

  Task<Result<log::WriterState>> run() {
    const uint64_t generation = local_.version().generation;
    if (!STROM_CO_TRY(co_await start_in_local_log())) STROM_CO_TRY(co_await start_in_remote_log());
    const Offset from = at_;
    if (!has_snapshot_) writers_.sources().restart_at(from);
    writers_.transactions().start_segment(request_.aborted_from);
    while (at_ < request_.end) STROM_CO_TRY(co_await replay_some());
    if (generation != local_.version().generation) co_return interrupted();
    if (from < request_.end) {
      log_info("remote", "rebuilt writer snapshot bucket={} table={} offset={} replayed_from={}",
               local_.bucket(), log_.path(), request_.end, from);
    }
    co_return std::move(writers_);
  }

 private:
  Error interrupted() const {
    return make_error(ErrorCode::kStorage,
                      "the log of bucket {} changed while a writer snapshot was rebuilt; retry",
                      local_.bucket());
  }

  // Starts from this snapshot at `at_`, if it is usable.
  Task<bool> adopt(std::string text) {
    if (text.empty()) co_return false;
    auto parse = [text = std::move(text), at = at_] { return log::parse_writer_snapshot(text, at); };
    auto parsed = co_await async::run_on(local_.directory().runtime().pool(), loop_, std::move(parse));
    if (!parsed.ok() || !parsed->transactions().is_known()) co_return false;
    writers_ = *std::move(parsed);
    has_snapshot_ = true;
    co_return true;
  }

  Task<Result<bool>> start_in_local_log() {
    for (Offset inside = at_; inside >= local_start_; inside = at_ - 1) {
      if (inside < local_.start_offset()) co_return interrupted();
      at_ = local_.segment_of(inside).base_offset;
      if (at_ == Offset(0)) co_return true;
      std::string text = STROM_CO_TRY(co_await local_.writers_at(at_));
      if (co_await adopt(std::move(text))) co_return true;
    }
    co_return false;
  }

  // The whole replay uses one manifest. With two, a compaction could remove the marker of a batch in between.
  Task<Status> start_in_remote_log() {
    if (log_.store() == nullptr) co_return Status();
    remote_ = STROM_CO_TRY(co_await log_.remote());
    const model::RemoteLogManifest& manifest = remote_->manifest;
    const Offset first = manifest.contiguous_start(at_);
    Offset oldest_open(INT64_MAX);
    while (at_ > first) {
      const RemoteSegment& segment = *manifest.find(at_ - 1);
      if (segment.end == at_) {
        std::string text =
            STROM_CO_TRY(co_await read_remote_writers(*log_.store(), remote_->directory, segment));
        if (text.empty() && at_ == manifest.copied_end)
          text = manifest.writers.empty() ? manifest.inline_writers : manifest.writers;
        if (co_await adopt(std::move(text))) co_return Status();
      }
      if (segment.compacted) break;
      if (segment.end == at_ && !segment.transactions.is_unknown && !is_placeholder(segment)) {
        // The transactions in the base have ended, and their markers may be gone.
        oldest_open = std::max({segment.transactions.oldest_open, first, manifest.base_end()});
        break;
      }
      at_ = segment.logical_start;
    }
    // Any marker before this offset may abort a transaction whose batches the replay does not see.
    writers_.transactions().restart_at(at_);
    writers_.transactions().mark_known(std::ranges::any_of(manifest.segments, may_have_aborts));
    at_ = std::min(at_, oldest_open);
    co_return Status();
  }

  Task<Result<log::ReadResult>> read() {
    log::ReadRequest wanted{
        .from = at_, .upper_bound = Offset(INT64_MAX), .max_bytes = kWriterReplayBytes, .check_crc = true};
    if (at_ >= local_start_) co_return co_await local_.read(std::move(wanted));
    const RemoteSegment* segment = remote_ != nullptr ? remote_->manifest.find(at_) : nullptr;
    if (segment == nullptr) co_return interrupted();
    SegmentReader reader(loop_, log_.store()->files(), nullptr, remote_->directory, *segment);
    co_return co_await reader.read(std::move(wanted));
  }

  Task<Status> replay_some() {
    if (request_.cancelled()) co_return interrupted();
    const Result<log::ReadResult> some = co_await read();
    // Retention has overtaken the replay. A reader must not take that for its own offset being out of range.
    if (some.code() == ErrorCode::kLogOffsetOutOfRange) co_return interrupted();
    if (!some.ok()) co_return some.error();
    if (some->next_offset <= at_) co_return interrupted();
    format::LogBatchIterator batches(some->records.view(), format::PartialTail::kError);
    while (STROM_CO_TRY(batches.next())) {
      const format::LogBatchHeader& batch = batches.batch().header();
      if (batch.next_offset() > request_.end) break;
      writers_.replay(batch);
      if (batch.base_offset < request_.aborted_from)
        writers_.transactions().start_segment(request_.aborted_from);
    }
    at_ = some->next_offset;
    co_return Status();
  }

  async::EventLoop& loop_;
  TieredLog& log_;
  log::Log& local_;
  const WriterRebuild request_;
  const Offset local_start_;
  std::shared_ptr<const RemoteLog> remote_;
  Offset at_;  // of `writers_`
  log::WriterState writers_;
  bool has_snapshot_ = false;  // Without one, the writers before the replay's start are unknown.
};

}  // namespace

Task<Result<log::WriterState>> rebuild_writers(async::EventLoop& loop, TieredLog& log,
                                               WriterRebuild request) {
  WriterReplay replay(loop, log, std::move(request));
  co_return co_await replay.run();
}

Task<Result<std::string>> read_remote_writers(LogStore& store, std::string directory, RemoteSegment segment) {
  const auto text = STROM_CO_TRY(co_await store.files().read(
      store.loop(), segment_file(directory, segment, model::local_paths::LogFileKind::kWriterSnapshot)));
  if (text) co_return to_string(*text);
  if (!fs::local_path(directory).ok()) co_return std::string();
  const auto others =
      STROM_CO_TRY(co_await store.files().list(store.loop(), async::join_path(directory, segment.id)));
  if (!others.empty()) co_return std::string();
  const Status reachable = co_await check_reachable(store, directory);
  if (!reachable.ok()) co_return Error{reachable.code(), reachable.error().message, Cause::kIo};
  co_return std::string();
}

}  // namespace strom::remote
