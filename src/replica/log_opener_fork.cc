// How a LogOpener notices that two copies of a cluster have written different rows at the same offsets.
#include "base/logging.h"
#include "remote/log_audit.h"
#include "remote/manifest_rebuild.h"
#include "remote/segment_files.h"
#include "remote/segment_reader.h"
#include "remote/tiered_log.h"
#include "replica/log_opener.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

// A log that ends before the stamp is set aside when it leads, and one that starts after it has no such rows.
Task<Result<bool>> differs_from_stamp(log::Log& local, BatchStamp stamp) {
  const auto time = STROM_CO_TRY(co_await commit_time_before(local, stamp.end));
  co_return time.value_or(stamp.time) != stamp.time;
}

Task<Result<bool>> differs_in_time(log::Log& local, const model::RemoteSegment& copy) {
  const bool differs = STROM_CO_TRY(co_await differs_from_stamp(local, {copy.end, copy.max_timestamp}));
  if (!differs || !copy.compacted) co_return differs;
  // Compaction may have removed the last batches. The time is then that of an earlier one.
  const auto found = STROM_CO_TRY(co_await local.offset_for_timestamp(copy.max_timestamp));
  if (!found || *found >= copy.end) co_return true;
  if (*found == local.start_offset() && *found > copy.start) co_return false;
  co_return co_await differs_from_stamp(local, {found->next(), copy.max_timestamp});
}

// Of the segments that reach furthest into the local log, any may be the committed one.
Task<Result<bool>> differs_without_manifest(remote::TieredLog& tiers, remote::LostManifest lost) {
  const Offset bound = std::min(lost.node.end, tiers.local().end_offset());
  std::vector<model::RemoteSegment> last;
  for (const std::string& directory : lost.directories) {
    for (const std::string& id : STROM_CO_TRY(co_await remote::list_segments(*tiers.store(), directory))) {
      const auto copy = STROM_CO_TRY(co_await remote::describe_segment(*tiers.store(), directory, id));
      if (!copy || copy->end > bound) continue;
      if (!last.empty() && copy->end > last.back().end) last.clear();
      if (last.empty() || copy->end == last.back().end) last.push_back(*copy);
    }
    if (!last.empty()) break;
  }
  for (const model::RemoteSegment& copy : last) {
    if (!STROM_CO_TRY(co_await differs_in_time(tiers.local(), copy))) co_return false;
  }
  co_return !last.empty();
}

void warn_of_lost_copy(const log::Log& local, const Error& reason) {
  log_warn("replica",
           "failed to compare a restored log with remote storage, comparing commit times bucket={} reason={}",
           local.bucket(), reason.message);
}

// Logs that have diverged never have an equal batch again, so the last offset that both have decides.
Task<Result<bool>> differs_from_remote(remote::TieredLog& tiers) {
  remote::LogStore& store = *tiers.store();
  auto loaded = co_await tiers.remote();
  if (!loaded.ok()) {
    STROM_CO_TRY(co_await tiers.audit().confirm_lost_manifest(loaded.error()));
    warn_of_lost_copy(tiers.local(), loaded.error());
    co_return co_await differs_without_manifest(
        tiers, tiers.audit().lost_manifest().value_or(remote::LostManifest()));
  }
  const auto remote = *std::move(loaded);
  const Offset last = std::min(tiers.local().end_offset(), remote->manifest.end()) - 1;
  const model::RemoteSegment* copy = remote->manifest.find(last);
  if (last < tiers.local().start_offset() || copy == nullptr) co_return false;
  if (copy->compacted) co_return co_await differs_in_time(tiers.local(), *copy);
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
      read = Error{ErrorCode::kCorruptRecord, read.error().message};
    }
  }
  if (read.code() == ErrorCode::kCorruptRecord) {
    warn_of_lost_copy(tiers.local(), read.error());
    co_return co_await differs_in_time(tiers.local(), *copy);
  }
  const auto theirs = STROM_CO_TRY(std::move(read));
  const auto ours = STROM_CO_TRY(co_await tiers.local().read(batch));
  co_return !theirs.records.empty() && !ours.records.empty() &&
      !std::ranges::equal(ours.records.view(), theirs.records.view());
}

Task<Result<bool>> differs_from_any_copy(remote::TieredLog& tiers, LakeSource* lake,
                                         const Leadership& order) {
  if (STROM_CO_TRY(co_await differs_from_remote(tiers))) co_return true;
  if (lake == nullptr) co_return false;
  for (const BatchStamp& stamp : STROM_CO_TRY(co_await lake->stamps(order))) {
    if (STROM_CO_TRY(co_await differs_from_stamp(tiers.local(), stamp))) co_return true;
  }
  co_return false;
}

}  // namespace

Task<Result<std::optional<model::Timestamp>>> commit_time_before(log::Log& log, Offset end) {
  if (end <= log.start_offset() || end > log.end_offset()) co_return std::nullopt;
  const auto read =
      STROM_CO_TRY(co_await log.read({.from = end - 1, .upper_bound = Offset(INT64_MAX), .max_bytes = 1}));
  co_return std::optional(STROM_CO_TRY(format::LogBatchHeader::parse(read.records.view())).commit_timestamp);
}

bool LogOpener::awaits_restore_election() const {
  const model::LeaderAndIsr& state = order_.state;
  return state.leader == model::kNoServer && state.isr.empty() && state.loss_epoch == state.leader_epoch;
}

// Remote storage takes precedence, because the next restore, the lake and the KV snapshots have its rows.
Task<Status> LogOpener::check_restored_log() {
  // A restore discards the inventory, so a log without a record has not been compared, whoever leads by now.
  const bool is_restored =
      awaits_restore_election() ||
      (!request_.record && order_.state.loss_epoch >= model::LeaderEpoch(0) && !order_.diskless);
  if (!is_restored || request_.remote_logs == nullptr || log_->start_offset() == log_->end_offset())
    co_return Status();
  // Nor does a record reveal a missing segment. A read of its last offset does, before the logs are ranked.
  for (const log::SegmentInfo& segment : log_->segments()) {
    if (segment.active || order_.replicas.size() == 1 || loss_) break;
    const auto read = co_await commit_time_before(*log_, segment.end_offset);
    if (!read.ok() && log_->damaged_segments() > 0) loss_ = read.error().message;
  }
  Result<bool> differs = false;
  {
    remote::TieredLog tiers(states_.loop, request_.remote_logs, order_.path, *log_);
    differs = co_await differs_from_any_copy(tiers, request_.lake, order_);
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
            order_.bucket, order_.path, log_->end_offset(), log_->directory().aside().day());
  loss_.reset();
  co_return co_await replace_with_empty_log(
      "another copy of the cluster has stored other rows at its offsets");
}

}  // namespace strom::replica
