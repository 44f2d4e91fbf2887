// How a LogOpener notices that two copies of a cluster have written different rows at the same offsets.
#include "base/logging.h"
#include "remote/log_audit.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"
#include "remote/tiered_log.h"
#include "replica/log_opener.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

// Logs that have diverged never have an equal batch again, so the last offset that both have decides.
// kCorruptRecord: the remote files are missing or corrupt, so no later attempt would succeed.
Task<Result<bool>> differs_from_remote(remote::TieredLog& tiers) {
  remote::LogStore& store = *tiers.store();
  auto loaded = co_await tiers.remote();
  if (!loaded.ok()) {
    STROM_CO_TRY(co_await tiers.audit().confirm_lost_manifest(loaded.error()));
    co_return Error{ErrorCode::kCorruptRecord, loaded.error().message};
  }
  const auto remote = *std::move(loaded);
  const Offset last = std::min(tiers.local().end_offset(), remote->manifest.end()) - 1;
  const model::RemoteSegment* copy = remote->manifest.find(last);
  if (last < tiers.local().start_offset() || copy == nullptr || copy->compacted) co_return false;
  const log::ReadRequest batch{
      .from = last, .upper_bound = Offset(INT64_MAX), .max_bytes = 1, .check_crc = true};
  remote::SegmentReader reader(store.loop(), store.files(), nullptr, remote->directory, *copy);
  auto read = co_await reader.read(batch);
  if (read.code() == ErrorCode::kStorage) {
    const auto files = STROM_CO_TRY(
        co_await store.files().list(store.loop(), async::join_path(remote->directory, copy->id)));
    using model::local_paths::LogFileKind;
    if (remote::find_entry(files, model::local_paths::log_file(LogFileKind::kLog, copy->start)) == nullptr) {
      STROM_CO_TRY(co_await remote::check_reachable(store, remote->directory));
      co_return Error{ErrorCode::kCorruptRecord, read.error().message};
    }
  }
  const auto theirs = STROM_CO_TRY(std::move(read));
  const auto ours = STROM_CO_TRY(co_await tiers.local().read(batch));
  co_return !theirs.records.empty() && !ours.records.empty() &&
      !std::ranges::equal(ours.records.view(), theirs.records.view());
}

}  // namespace

// Remote storage takes precedence, because the next restore, the lake and the KV snapshots have its rows.
Task<Status> LogOpener::set_aside_if_forked() {
  const model::LeaderAndIsr& state = order_.state;
  const bool is_restored =
      state.leader == model::kNoServer && state.isr.empty() && state.loss_epoch == state.leader_epoch;
  if (!is_restored || request_.remote_logs == nullptr || log_->start_offset() == log_->end_offset())
    co_return Status();
  Result<bool> differs = false;
  {
    remote::TieredLog tiers(states_.loop, request_.remote_logs, order_.path, *log_);
    differs = co_await differs_from_remote(tiers);
  }
  if (!differs.ok()) {
    // The coordinator retries the replica, and does not elect it meanwhile. No retry helps a corrupt log.
    if (differs.code() != ErrorCode::kCorruptRecord && log_->damaged_segments() == 0) {
      co_return make_error(ErrorCode::kStorage, "waiting to compare the restored log with remote storage: {}",
                           differs.error().message);
    }
    log_warn("replica", "failed to compare a restored log with remote storage bucket={} reason={}",
             order_.bucket, differs.error().message);
  }
  if (!differs.ok() || !*differs) co_return Status();
  log_error("replica",
            "local log has other rows than remote storage, moving it aside bucket={} table={} end={} to={}",
            order_.bucket, order_.path, log_->end_offset(),
            log_->directory().aside_path(order_.path, order_.bucket, now()));
  co_return co_await replace_with_empty_log();
}

}  // namespace strom::replica
