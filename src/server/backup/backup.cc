#include "server/backup/backup.h"

#include <algorithm>

#include "async/backoff.h"
#include "async/join.h"
#include "backup_copy/bucket_files.h"
#include "base/logging.h"
#include "coordinator/wal/rules.h"
#include "model/node_paths.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/proto/backup_copy.pb.h"
#include "rpc/typed.h"
#include "server/backup/copy_destination.h"
#include "server/backup/deferred_deletions.h"
#include "server/backup/old_salvage.h"
#include "server/convert/names.h"
#include "server/core/status_messages.h"

namespace strom::server::backup {

using async::Task;
using model::TableBucket;

namespace {

constexpr async::Duration kFlushTimeout = std::chrono::seconds(20);
// A bucket may fail for this long, as during a failover, before the round fails.
constexpr async::Duration kUploadPatience = std::chrono::seconds(15);
constexpr async::Duration kShortestPollPause = std::chrono::milliseconds(20);
constexpr async::Duration kLongestPollPause = std::chrono::seconds(1);
constexpr async::Duration kFailedPollPause = std::chrono::seconds(5);
constexpr async::Duration kBackupNowWait = std::chrono::seconds(1);
// A round that takes this much longer than strom.backup.max-lag is a health issue.
constexpr async::Duration kSlowRound = std::chrono::minutes(10);
constexpr size_t kConcurrentSnapshotChecks = 16;

Error not_configured() {
  return make_error(ErrorCode::kInvalidConfig,
                    "backups are not configured; set strom.backup.dir on all servers and restart them");
}

fs::FileSystem& direct_files(const ServerFacts& facts) {
  return facts.deletions != nullptr ? facts.deletions->direct() : *facts.remote;
}

}  // namespace

Backup::Backup(const Services& home, coordinator::Coordinator& coordinator, Channels channels,
               const MetricScope& metrics)
    : home_(home),
      coordinator_(coordinator),
      channels_(std::move(channels)),
      recovery_point_(metrics.gauge("backupRecoveryPointSeconds",
                                    "Unix time before which every acknowledged row can be restored from the "
                                    "backup; 0 without a backup.")),
      failing_(metrics.gauge("backupFailing", "1 while checkpoints or uploads for the backup fail, else 0.")),
      requested_(home.loop()),
      concluded_(home.loop()),
      scope_(home.loop()) {
  const ServerFacts& facts = home.facts();
  if (facts.writes_descriptors) descriptors_.emplace(home.loop(), coordinator, direct_files(facts));
  if (descriptors_) spooler_.emplace(home.loop(), coordinator, *descriptors_, channels_);
  if (facts.backup_dir.empty()) return;
  checkpoints_.emplace(home.runtime(), home.loop(), coordinator, direct_files(facts), facts.backup_dir);
  // Startup has checked the option, so it is empty if this fails.
  const Options& options = coordinator.settings().options;
  const auto checked = copy_destination(options.get(option::kBackupCopyDir), options, *facts.remote);
  const std::string scheduled = checked.ok() ? *checked : "";
  hold_.emplace(home.runtime(), home.loop(), coordinator, *checkpoints_, *facts.remote, scheduled);
  copies_.emplace(home, coordinator, *hold_, scheduled, metrics);
}

void Backup::start_descriptors() {
  if (descriptors_) descriptors_->start();
  if (spooler_) spooler_->start();
}

void Backup::start(std::string own_address) {
  scope_.spawn(mark_old_salvages(direct_files(home_.facts()), coordinator_, scope_));
  if (!checkpoints_) return;
  checkpoints_->start();
  hold_->start();
  copies_->start(std::move(own_address));
  scope_.spawn(run());
}

Task<void> Backup::stop() {
  scope_.request_stop();
  if (checkpoints_) co_await checkpoints_->stop();
  if (copies_) co_await copies_->stop();
  if (hold_) co_await hold_->stop();
  if (descriptors_) co_await descriptors_->stop();
  if (spooler_) co_await spooler_->stop();
  co_await scope_.stop();
}

bool Backup::on_commit(const std::vector<metastore::Operation>& writes) {
  const bool urgent = descriptors_ && descriptors_->on_commit(writes);
  if (checkpoints_) checkpoints_->on_commit(writes, urgent);
  if (urgent) spooler_->request();
  return urgent;
}

void Backup::checkpoint_soon() {
  if (checkpoints_) checkpoints_->on_commit({}, true);
}

Task<void> Backup::await_descriptors() {
  if (!descriptors_) co_return;
  co_await descriptors_->until_written();
  if (descriptors_->is_behind()) co_await spooler_->until_sent();
}

Task<Status> Backup::persist_descriptors(std::vector<TableBucket> buckets) {
  return descriptors_ ? descriptors_->persist(std::move(buckets)) : async::ready(Status());
}

Task<Status> Backup::check_not_outdated() {
  return descriptors_ ? descriptors_->check_compared() : async::ready(Status());
}

// A round with failed buckets keeps retrying those alone, since each new round rolls every segment.
Task<void> Backup::run() {
  const async::Duration max_lag = coordinator_.settings().options.get(option::kBackupMaxLag);
  async::Backoff backoff({kShortestPollPause, kLongestPollPause});
  while (!scope_.stopping()) {
    if (concluded_round_ == round_ &&
        (requested_round_ > round_ || scope_.loop().now() >= round_began_ + max_lag)) {
      begin_round();
      backoff.reset();
    }
    const size_t waiting = uploads_.size();
    co_await check_snapshots();
    co_await poll_leaders();
    const bool has_news = concluded_round_ < round_ || uploads_.size() < waiting;
    if (has_news && has_only_failures() && !scope_.stopping()) co_await conclude_round();
    const proto::PbBackupStatus now = status();
    recovery_point_.set(static_cast<double>(now.recovery_point_ms()) / 1000);
    failing_.set(now.has_error() ? 1 : 0);
    if (concluded_round_ < round_) {
      co_await async::sleep_for(scope_.loop(), backoff.next(0), &scope_.stop_source());
    } else if (requested_round_ <= round_) {
      const async::Duration idle = uploads_.empty() ? kLongestPollPause : kFailedPollPause;
      (void)co_await requested_.wait(scope_.deadline_after(std::min(idle, max_lag)));
    }
  }
}

void Backup::begin_round() {
  STROM_CHECK(concluded_round_ == round_, "backup round {} has not concluded", round_);
  ++round_;
  round_time_ = home_.now();
  round_began_ = scope_.loop().now();
  std::map<TableBucket, Upload> uploads;
  coordinator_.state().each_bucket([&](const coordinator::BucketPlace& place, const TableBucket& bucket) {
    const bool checks = round_ <= checked_round_ && !place.bucket->snapshots.empty();
    if (coordinator::is_diskless(*place.table) && round_ > diskless_round_) {
      // Its rows are in the write-ahead log, so only its snapshot is of interest.
      if (checks) uploads[bucket] = {.target = model::Offset(0), .checks_snapshot = true};
    } else {
      uploads[bucket] = {.checks_snapshot = checks};
    }
  });
  uploads_ = std::move(uploads);
}

Task<Status> Backup::check_snapshot(TableBucket bucket, std::vector<std::string> roots) {
  const auto place = coordinator_.state().find_bucket(bucket);
  Status checked;
  if (place && !place->bucket->snapshots.empty()) {
    const model::KvSnapshotNode latest =
        *std::ranges::max_element(place->bucket->snapshots, {}, &model::KvSnapshotNode::id);
    const backup_copy::Original original{*home_.facts().remote, scope_.loop(), std::move(roots),
                                         scope_.deadline_after(kFlushTimeout)};
    const auto found = co_await backup_copy::find_snapshot(original, {place->path(), bucket}, latest);
    if (!found.ok()) checked = found.error();
  }
  Upload& upload = uploads_.at(bucket);
  upload.checks_snapshot = !checked.ok();
  upload.snapshot_error = checked.ok() ? "" : checked.error().message;
  co_return checked;
}

// A bucket whose snapshot is incomplete stays in the round until its leader has replaced that.
Task<void> Backup::check_snapshots() {
  std::vector<TableBucket> buckets;
  for (const auto& [bucket, upload] : uploads_) {
    if (upload.checks_snapshot) buckets.push_back(bucket);
  }
  if (buckets.empty()) co_return;
  const auto roots = remote_roots(coordinator_.settings().options, *home_.facts().remote);
  const auto check = [&](TableBucket bucket) {
    return check_snapshot(bucket, roots.ok() ? *roots : std::vector<std::string>());
  };
  co_await async::for_each(scope_.loop(), std::move(buckets), kConcurrentSnapshotChecks, check);
}

Task<void> Backup::poll_leaders() {
  const coordinator::State& state = coordinator_.state();
  std::erase_if(uploads_, [&](const auto& entry) { return !state.find_bucket(entry.first); });
  std::map<model::ServerId, std::vector<TableBucket>> led;
  for (const auto& [bucket, upload] : uploads_) {
    const model::ServerId leader = state.find_bucket(bucket)->bucket->leadership.leader;
    if (state.is_reachable(leader)) {
      led[leader].push_back(bucket);
    } else {
      note_failure(bucket, "it has no leader");
    }
  }
  std::vector<Task<Result<proto::BackupFlushResponse>>> calls;
  for (const auto& [leader, buckets] : led) {
    proto::BackupFlushRequest request;
    for (const TableBucket& bucket : buckets) {
      proto::PbBackupBucket& entry = *request.add_buckets();
      write(bucket, *entry.mutable_bucket());
      if (const auto target = uploads_.at(bucket).target) entry.set_target(target->value);
      if (uploads_.at(bucket).checks_snapshot) entry.set_replace_snapshot(true);
    }
    calls.push_back(rpc::call<rpc::ApiKey::kBackupFlush>(channels_(leader), std::move(request),
                                                         scope_.deadline_after(kFlushTimeout)));
  }
  const auto responses = co_await async::when_all(scope_.loop(), std::move(calls));
  auto response = responses.begin();
  for (const auto& [leader, buckets] : led) take_response(buckets, *response++);
}

void Backup::take_response(const std::vector<TableBucket>& asked,
                           const Result<proto::BackupFlushResponse>& response) {
  if (!response.ok()) {
    for (const TableBucket& bucket : asked) note_failure(bucket, response.error().message);
    return;
  }
  for (const proto::PbBackupBucket& entry : response->buckets()) {
    const auto found = uploads_.find(table_bucket(entry.bucket()));
    if (found == uploads_.end()) continue;
    if (entry.has_target()) found->second.target = model::Offset(entry.target());
    if (entry.uploaded() && found->second.checks_snapshot) {
      note_failure(found->first, "its KV snapshot is incomplete, and has not been replaced yet: " +
                                     found->second.snapshot_error);
    } else if (entry.uploaded()) {
      uploads_.erase(found);
    } else if (entry.has_error()) {
      note_failure(found->first, entry.error());
    } else {
      found->second.error.clear();
    }
  }
}

void Backup::note_failure(const TableBucket& bucket, std::string reason) {
  Upload& upload = uploads_.at(bucket);
  if (upload.error.empty()) upload.failing_since = scope_.loop().now();
  upload.error = reason.empty() ? "unknown error" : std::move(reason);
}

bool Backup::has_only_failures() const {
  return std::ranges::all_of(uploads_, [this](const auto& entry) {
    return !entry.second.error.empty() && scope_.loop().now() >= entry.second.failing_since + kUploadPatience;
  });
}

Status Backup::upload_failure() const {
  for (const auto& [bucket, upload] : uploads_) {
    const auto place = coordinator_.state().find_bucket(bucket);
    if (!place) continue;
    return make_error(
        ErrorCode::kStorage, "bucket {} of {} is not backed up{}: {}", bucket.bucket, place->path(),
        uploads_.size() > 1 ? fmt::format(", nor are {} others", uploads_.size() - 1) : "", upload.error);
  }
  return {};
}

// Tables with a failed bucket keep their recovery point.
Task<void> Backup::conclude_round() {
  STROM_CHECK(has_only_failures(), "the recovery point would pass an upload that is still running");
  std::map<model::TableId, model::Timestamp> lagging;
  for (const auto& [bucket, upload] : uploads_) lagging[bucket.table] = checkpoints_->uploaded(bucket.table);
  checkpoints_->set_uploaded_default(round_time_);
  for (const auto& [table, time] : lagging) checkpoints_->set_uploaded(table, time);
  Status uploaded = upload_failure();
  if (!uploaded.ok() && uploads_outcome_.ok())
    log_warn("backup", "uploads for the backup failed, retrying reason={}", uploaded.error().message);
  uploads_outcome_ = std::move(uploaded);
  const Status taken = co_await checkpoints_->take();
  outcome_ = taken.ok() ? uploads_outcome_ : taken;
  concluded_round_ = round_;
  concluded_.notify_all();
}

Task<Result<proto::BackupNowResponse>> Backup::now(proto::BackupNowRequest request) {
  if (!checkpoints_) co_return not_configured();
  const int32_t epoch = coordinator_.state().epoch.value;
  const bool is_known = request.has_round() && request.coordinator_epoch() == epoch;
  const int64_t round = is_known ? std::min(request.round(), round_ + 1) : round_ + 1;
  requested_round_ = std::max(requested_round_, round);
  checked_round_ = std::max(checked_round_, round);
  if (request.with_diskless()) diskless_round_ = std::max(diskless_round_, round);
  requested_.notify_all();
  const async::Deadline deadline = scope_.deadline_after(kBackupNowWait);
  while (concluded_round_ < round && co_await concluded_.wait(deadline) == async::WaitResult::kReady) {
  }
  STROM_CO_TRY(coordinator_.check_leads());
  // Clients would retry most other codes until their timeout.
  if (concluded_round_ >= round && !outcome_.ok())
    co_return make_error(ErrorCode::kUnknownServerError, "the backup failed: {}", outcome_.error().message);
  proto::BackupNowResponse response;
  response.set_coordinator_epoch(epoch);
  response.set_round(round);
  if (concluded_round_ >= round) *response.mutable_status() = status();
  co_return response;
}

Task<Result<proto::BackupHoldResponse>> Backup::hold(proto::BackupHoldRequest request) {
  if (!hold_) co_return not_configured();
  auto response = STROM_CO_TRY(co_await hold_->serve(std::move(request)));
  // A new run has been counted, and restores read the count in the index.
  if (response.has_cluster() && descriptors_) {
    descriptors_->on_commit({metastore::Operation::put(std::string(model::node_paths::kIdentities), {})});
    co_await descriptors_->until_written();
  }
  co_return response;
}

proto::PbBackupStatus Backup::status() const {
  proto::PbBackupStatus status;
  if (!checkpoints_) return status;
  const Progress& confirmed = checkpoints_->confirmed();
  status.set_directory(checkpoints_->root());
  copies_->add_status(status);
  if (confirmed.recovery_point != model::kNoTimestamp)
    status.set_recovery_point_ms(confirmed.recovery_point.value);
  if (confirmed.time != model::kNoTimestamp) status.set_checkpoint_ms(confirmed.time.value);
  const async::Duration max_lag = coordinator_.settings().options.get(option::kBackupMaxLag);
  if (!checkpoints_->last_attempt().ok()) {
    status.set_error(checkpoints_->last_attempt().error().message);
  } else if (!uploads_outcome_.ok()) {
    status.set_error(uploads_outcome_.error().message);
  } else if (concluded_round_ < round_ && scope_.loop().now() > round_began_ + max_lag + kSlowRound) {
    status.set_error(fmt::format("the uploads of {} buckets lag behind their writes", uploads_.size()));
  }
  return status;
}

void Backup::report(proto::GetClusterStatusResponse& response) const {
  if (checkpoints_) *response.mutable_backup() = status();
  if (response.backup().has_error())
    add_issue(response, Severity::kYellow, "backup_failing",
              "the backup fails: " + response.backup().error());
  if (copies_) copies_->add_issues(response);
  const Status described = descriptors_ ? descriptors_->health() : Status();
  if (described.code() == Descriptors::kOutdated) {
    add_issue(response, Severity::kRed, "metadata_outdated",
              "writes are refused: " + described.error().message);
  } else if (!described.ok()) {
    add_issue(response, Severity::kYellow, "descriptors_failing",
              "failed to write table descriptors to remote storage: " + described.error().message);
  }
}

}  // namespace strom::server::backup
