#include "replica/log_opener.h"

#include <algorithm>
#include <utility>

#include "base/contains.h"
#include "base/logging.h"
#include "log/discard.h"
#include "log/log_salvage.h"
#include "remote/tiered_log.h"
#include "replica/elect_command.h"
#include "replica/mirrored_log.h"
#include "replica/source_positions.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

// Below a data directory. No database can have this name.
constexpr std::string_view kRestoreDirectory = "restore.tmp";

// The shorter of the two TTLs decides when a segment may leave the disk.
model::Timestamp expired_before(const model::TableInfo& table, model::Timestamp now) {
  int64_t ttl = table.options.topic.deletes ? table.options.log_ttl.count() : 0;
  const int64_t local = table.options.log_local_ttl.value_or(Millis(0)).count();
  if (local > 0 && (ttl <= 0 || local < ttl)) ttl = local;
  const model::Timestamp expired = ttl > 0 ? now - ttl : model::kNoTimestamp;
  // A segment is released this long after it reached the lake, so its rows are at least as old.
  const std::optional<Millis> release = table.options.lake_release_log_after;
  return release ? std::max(expired, now - release->count()) : expired;
}

// Whether DeleteRecords, the size limit of a topic, or the age of mirrored records explains where the log
// starts. The inventory has only commit times.
bool topic_may_have_trimmed(const model::TableInfo& table, const log::Log& log) {
  const model::TopicOptions& topic = table.options.topic;
  if (table.is_topic() && topic.deletes && table.options.log_ttl > Millis(0) &&
      log.start_offset() <= MirroredRange::of(log.sources()).end)
    return true;
  return log.start_offset() <= topic.start_offset(log.bucket().bucket) ||
         (topic.retention_bytes >= 0 && std::cmp_greater_equal(log.size_bytes(), topic.retention_bytes));
}

}  // namespace

Error incomplete_log(const Leadership& order, const model::TableInfo& table, std::string_view reason) {
  return make_error(ErrorCode::kIneligibleReplica,
                    "the log is incomplete: {}. Start a server with an intact replica, restore the log's "
                    "files, or accept the loss with `{}`",
                    reason, elect_command(order.path, order.bucket.bucket, table));
}

LogOpener::LogOpener(log::DataDirectories& directories, const kv::TabletSurroundings& states, Request request)
    : directories_(directories), states_(states), request_(std::move(request)), order_(request_.order) {}

Task<Result<std::unique_ptr<log::Log>>> LogOpener::open() {
  Status done = co_await verify();
  if (done.ok() && loss_) done = co_await repair();
  if (done.ok() && log_ == nullptr) done = co_await open_log();
  // New rows are about to take the offsets of the snapshots that the loss has discarded.
  const model::LeaderEpoch served_in =
      std::max(request_.record.value_or(LogRecord()).served_in, model::LeaderEpoch(-1));
  if (done.ok() && leads() && request_.table->has_primary_key() && served_in < order_.state.loss_epoch)
    done = co_await states_.snapshots.mark_discarded(order_.path, order_.bucket);
  if (done.ok()) co_return std::move(log_);
  co_await close_log();
  co_return done.error();
}

Result<log::LogDirectory*> LogOpener::place() {
  return directories_.place(
      {.table = order_.path,
       .bucket = order_.bucket,
       .has_state = request_.table->has_primary_key(),
       .is_new = !request_.record && order_.state.bucket_epoch == model::BucketEpoch(0)});
}

Task<Status> LogOpener::open_log() {
  log::LogDirectory& directory = *STROM_CO_TRY(place());
  log::LogSpec spec = request_.spec;
  spec.path = directory.bucket_path(order_.path, order_.bucket);
  log_ = STROM_CO_TRY(co_await log::Log::open(directory, states_.loop, std::move(spec)));
  co_return Status();
}

Task<void> LogOpener::close_log() {
  if (log_ != nullptr) (void)co_await log_->close();  // a log that fails to close is recovered when it opens
  log_.reset();
}

Task<Status> LogOpener::verify() {
  if (directories_.find(order_.bucket) == nullptr) {
    // It may be in a directory that is offline; that is no loss yet.
    if (!directories_.missing().empty()) STROM_CO_TRY(place());
    verify_missing();
  } else if (const Status opened = co_await open_log(); opened.ok()) {
    loss_ = request_.damage;
    STROM_CO_TRY(co_await check_restored_log());
    end_ = log_->end_offset();
    if (!loss_) loss_ = STROM_CO_TRY(co_await shortfall());
  } else {
    if (!log::is_corrupt_log(opened.error())) co_return opened;
    loss_ = opened.error().message;
    const std::string path = directories_.find(order_.bucket)->bucket_path(order_.path, order_.bucket);
    auto find_end = [&] { return log::last_segment_end(states_.runtime.disk(), path); };
    const auto end = co_await async::run_on(states_.runtime.pool(), states_.loop, find_end);
    if (end.cause() == Cause::kIo || end.cause() == Cause::kDenied) co_return end.error();
    if (end.ok()) end_ = *end;
  }
  if (!loss_ && end_ < request_.claimed_end)
    loss_ = fmt::format("it ends at offset {}, but ended at {} when it closed", end_, *request_.claimed_end);
  if (!loss_ && is_behind_snapshot()) {
    loss_ = fmt::format("it has no committed rows up to offset {}, where the newest KV snapshot ends",
                        order_.snapshot_offset);
    only_behind_snapshot_ = true;
  }
  co_return Status();
}

void LogOpener::verify_missing() {
  Offset expected = request_.record ? request_.record->committed : Offset(0);
  if (!request_.record) {
    // A checkpoint entry for a bucket that was just created is of a discarded table with the same ID.
    if (leads() && order_.state.bucket_epoch == model::BucketEpoch(0)) return;
    // Data directories that predate the inventory have only their checkpoints.
    for (const auto& directory : directories_.all())
      expected = std::max(expected, directory->high_watermarks().get(order_.bucket).value_or(Offset(0)));
    if (expected == Offset(0)) return;
  }
  loss_ = fmt::format("its directory is missing, expected rows up to offset {} or later", expected);
}

Task<Result<std::optional<Offset>>> LogOpener::remote_end() const {
  if (request_.remote_logs == nullptr) co_return std::optional<Offset>();
  const auto node = STROM_CO_TRY(co_await request_.remote_logs->read_node(order_.bucket));
  co_return node && node->end > Offset(0) ? std::optional(node->end) : std::nullopt;
}

Task<Result<std::optional<std::string>>> LogOpener::shortfall() const {
  using Loss = std::optional<std::string>;
  if (!request_.record) co_return Loss();
  LogRecord record = *request_.record;
  const Offset start = log_->start_offset();
  if (start > record.start) {
    // Segments that are in the remote log may have been deleted since the record was written.
    const std::optional<Offset> tiered = STROM_CO_TRY(co_await remote_end());
    if (tiered >= start || (!record.sealed && topic_may_have_trimmed(*request_.table, *log_))) {
      record.start = start;
      record.closed_bytes = 0;
    }
  }
  if (Loss lack = find_shortfall(record, log_->segments(), expired_before(*request_.table, now())))
    co_return lack;
  // Without a sealed record, rows may have been acknowledged past the recorded end. With other replicas, the
  // copy may hold rows that a later leader replaced. So may a longer one, unless the recorded log was empty.
  const bool is_same = log_->end_offset() == record.committed || record.start == record.committed;
  if (!record.stale || (record.sealed && order_.replicas.size() == 1 && is_same)) co_return Loss();
  // The other directory may have been an empty mount point, on which the replica has not served.
  if (awaits_restore_election() && record.served_in == model::LeaderEpoch(-1)) co_return Loss();
  co_return Loss(fmt::format("the data directory {} is an older copy of the one that this server last used",
                             log_->directory().path()));
}

// A replica that was not in sync may have other rows than the snapshot above its own high watermark.
bool LogOpener::is_behind_snapshot() const {
  if (!leads()) return false;
  Offset known = log_ == nullptr ? Offset(0) : log_->end_offset();
  if (log_ != nullptr && order_.accept_loss && order_.replicas.size() > 1) {
    const Offset checkpoint = log_->directory().high_watermarks().get(order_.bucket).value_or(Offset(0));
    known = std::min(known, std::max(checkpoint, request_.record.value_or(LogRecord()).committed));
  }
  return known < order_.snapshot_offset;
}

Task<Status> LogOpener::repair() {
  const model::LeaderAndIsr& state = order_.state;
  const Error refusal = incomplete_log(order_, *request_.table, *loss_);
  if (!leads()) {
    // While the coordinator counts on this copy, or nobody leads, it may be the best one left.
    const bool counted = contains(state.isr, request_.server) || contains(state.eligible, request_.server);
    if (counted || state.leader == model::kNoServer || !request_.is_metadata_current) co_return refusal;
    // INV-13: the coordinator retries in a new epoch, in which the leader has forgotten the old position.
    if (request_.claimed_end) {
      co_return make_error(ErrorCode::kIneligibleReplica,
                           "the log is incomplete: {}. The replica catches up in the next leader epoch",
                           *loss_);
    }
    log_warn("replica", "replicating an incomplete log again bucket={} table={} leader={} reason={}",
             order_.bucket, order_.path, state.leader, *loss_);
    co_return co_await replace_with_empty_log();
  }
  if (order_.accept_loss) co_return co_await accept_loss();
  // An unclean election has given up the rows after the snapshot already.
  const bool unclean = only_behind_snapshot_ && state.loss_epoch == state.leader_epoch;
  const bool exact = request_.record && request_.record->sealed && order_.replicas.size() == 1;
  if (!unclean && !exact) co_return refusal;
  const Offset needed = std::max(order_.snapshot_offset, exact ? request_.record->committed : Offset(0));
  if (needed == Offset(0)) co_return co_await replace_with_empty_log();  // it never had a row
  if (needed > order_.snapshot_offset || !STROM_CO_TRY(co_await continue_at_snapshot(needed)))
    co_return refusal;
  co_return Status();
}

Task<Status> LogOpener::accept_loss() {
  log_warn("replica", "accepting the loss of an incomplete log bucket={} table={} reason={}", order_.bucket,
           order_.path, *loss_);
  co_await close_log();
  if (log::LogDirectory* directory = directories_.find(order_.bucket)) {
    // A gap after the remote log or the newest snapshot would make that unusable.
    Offset max_start = STROM_CO_TRY(co_await remote_end()).value_or(Offset(INT64_MAX));
    // That gap exists already in a log that has continued at the lake's end.
    if (request_.record && request_.record->start > max_start) max_start = Offset(INT64_MAX);
    if (request_.table->has_primary_key()) max_start = std::min(max_start, order_.snapshot_offset);
    const log::SalvageRequest salvage{.path = directory->bucket_path(order_.path, order_.bucket),
                                      .aside = directory->aside(),
                                      .max_start = max_start};
    auto work = [&]() -> Status {
      directory->begin_open(order_.bucket, salvage.path);  // the next open verifies every batch
      STROM_TRY(directory->recovery_points().erase_durably(order_.bucket));
      return log::salvage_log(directory->files(), salvage);
    };
    STROM_CO_TRY(co_await async::run_on(states_.runtime.pool(), states_.loop, work));
  }
  STROM_CO_TRY(co_await open_log());
  if (is_behind_snapshot())
    STROM_CO_TRY(co_await continue_at_snapshot(std::min(log_->end_offset().next(), order_.snapshot_offset)));
  const bool has_nothing = order_.snapshot_offset == Offset(0) && log_->end_offset() == Offset(0);
  if (has_nothing && request_.table->has_primary_key()) co_return co_await continue_without_rows();
  co_return Status();
}

// Without a snapshot, a remote changelog whose start has expired cannot rebuild the bucket. An empty snapshot
// at its end lets the bucket lead again. Rows that an enabled lake has are not given up.
Task<Status> LogOpener::continue_without_rows() {
  const model::TableOptions& options = request_.table->options;
  const std::optional<Offset> end = STROM_CO_TRY(co_await remote_end());
  if (!end || options.lake_enabled || request_.lake == nullptr) co_return Status();
  {
    remote::TieredLog tiers(states_.loop, request_.remote_logs, order_.path, *log_);
    const auto stored = co_await tiers.remote();  // KV recovery reports an error.
    if (!stored.ok() || (*stored)->manifest.contiguous_start(*end) == Offset(0)) co_return Status();
  }
  // The download of the new snapshot replaces this directory.
  const std::string work = staging_directory(log_->directory().path());
  const std::string checkpoint = async::join_path(work, "checkpoint");
  auto make_checkpoint = [&]() -> Result<kv::StateMark> {
    STROM_TRY(states_.runtime.disk().remove_all(work));
    STROM_TRY(states_.runtime.disk().create_directories(work));
    return STROM_TRY(states_.stores.open(async::join_path(work, "store"), Offset(0)))->checkpoint(checkpoint);
  };
  kv::StateMark mark =
      STROM_CO_TRY(co_await async::run_on(states_.runtime.pool(), states_.loop, make_checkpoint));
  mark.applied = *end;
  const bool is_tagged = options.kv_value_layout == model::kTaggedValueLayout;
  STROM_CO_TRY(co_await request_.lake->commit_snapshot(order_, checkpoint, mark, is_tagged));
  STROM_CO_TRY(co_await continue_at_snapshot(*end));
  co_return Status();
}

std::string LogOpener::staging_directory(const std::string& root) const {
  return async::join_path(
      async::join_path(root, kRestoreDirectory),
      fmt::format("{}-{}-{}", order_.bucket.table, order_.bucket.partition.value_or(model::PartitionId(-1)),
                  order_.bucket.bucket));
}

// The snapshot is downloaded and verified before the log is touched.
Task<Result<bool>> LogOpener::continue_at_snapshot(Offset least) {
  async::Disk& disk = states_.runtime.disk();
  const log::LogDirectory* found = directories_.find(order_.bucket);
  const std::string root = (found != nullptr ? found : directories_.all().front().get())->path();
  const std::string download = staging_directory(root);
  const auto mark =
      co_await states_.snapshots.restore(order_.path, order_.bucket, download, kv::kNoChangelog, nullptr);
  const bool usable = mark.ok() && *mark && (*mark)->applied >= least;
  Status done = mark.ok() ? Status() : Status(mark.error());
  Result<std::string> sources = std::string();
  if (usable) {
    sources = co_await async::run_on(states_.runtime.pool(), states_.loop,
                                     [&] { return read_checkpoint_sources(disk, download); });
    if (!sources.ok()) done = sources.error();
  }
  if (usable && done.ok()) done = co_await replace_with_empty_log();
  if (usable && done.ok()) done = co_await log_->truncate_fully_and_start_at((*mark)->applied, *sources);
  auto adopt = [&]() -> Status {
    // On another disk, KV recovery downloads the snapshot again.
    if (usable && done.ok() && log_->directory().path() == root) {
      const std::string state = log_->directory().state_path(order_.path, order_.bucket);
      STROM_TRY(disk.remove_all(state));
      STROM_TRY(disk.rename(download, state));
      STROM_TRY(states_.stores.adopt(state, **mark));
    }
    return disk.remove_all(download);
  };
  STROM_CO_TRY(co_await async::run_on(states_.runtime.pool(), states_.loop, adopt));
  STROM_CO_TRY(std::move(done));
  if (usable) {
    log_warn("replica",
             "continuing an incomplete log at a KV snapshot bucket={} table={} offset={} reason={}",
             order_.bucket, order_.path, log_->end_offset(), *loss_);
  }
  co_return usable;
}

Task<Status> LogOpener::replace_with_empty_log(std::string reason) {
  co_await close_log();
  if (log::LogDirectory* directory = directories_.find(order_.bucket)) {
    if (reason.empty()) reason = "the log is incomplete: " + loss_.value_or("");
    auto work = [&] { return log::discard_log(*directory, order_.bucket, {.reason = reason}); };
    STROM_CO_TRY(co_await async::run_on(states_.runtime.pool(), states_.loop, work));
  }
  for (const auto& directory : directories_.all()) directory->high_watermarks().erase(order_.bucket);
  co_return co_await open_log();
}

}  // namespace strom::replica
