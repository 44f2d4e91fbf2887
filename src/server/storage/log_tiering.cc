#include "server/storage/log_tiering.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/logging.h"
#include "fs/concurrent.h"
#include "fs/uri.h"
#include "rpc/proto/remote_log.pb.h"
#include "rpc/proto/wal.pb.h"
#include "rpc/typed.h"
#include "server/storage/failed_deletions.h"
#include "server/storage/shared_roots.h"
#include "server/storage/stored_logs.h"

namespace strom::server {

using async::Task;
using model::TableBucket;
using remote::CommitResult;
using remote::ManifestCommit;

namespace {

// With a directory as the store, each upload occupies an I/O thread.
constexpr size_t kTieredBucketsAtOnce = 2;
// The time of a small segment is the latency of the store. The transfer budget bounds the large ones.
constexpr size_t kObjectStoreBucketsAtOnce = 32;
constexpr async::Duration kManifestCommitTimeout = std::chrono::seconds(30);
constexpr async::Duration kRemoteNotifyTimeout = std::chrono::seconds(10);

bool needs_tiering(const remote::TieredLog& log) {
  using Kind = remote::TieredLog::Kind;
  if (log.kind() == Kind::kCompactedTopic)
    return log.uploads() && log.local().end_offset() > model::Offset(0);
  if (log.kind() == Kind::kTopic && log.audit().is_manifest_lost()) return true;
  // Logs that have never rolled need no tiering.
  return log.uploads() && log.local().segments().back().base_offset > model::Offset(0);
}

// Only its manifest tells whether a topic was compacted earlier, and so needs tiering where tables do not.
bool may_have_been_compacted(const remote::TieredLog& log) {
  return log.kind() == remote::TieredLog::Kind::kTopic && log.store() != nullptr && !log.uploads() &&
         log.last_remote() == nullptr && log.local().start_offset() > model::Offset(0);
}

Task<std::vector<TableBucket>> tiered_buckets(TabletShard& shard, const std::atomic<bool>& stopping) {
  std::vector<std::shared_ptr<replica::Replica>> unknown;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    if (may_have_been_compacted(replica->tiers())) unknown.push_back(replica);
  }
  for (size_t i = 0; i < unknown.size() && !stopping; ++i)
    (void)co_await unknown[i]->tiers().remote();  // The next round retries.
  std::vector<TableBucket> buckets;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    if (needs_tiering(replica->tiers())) buckets.push_back(bucket);
  }
  co_return buckets;
}

void record_round(remote::TieringActivity& activity, const Status& done) {
  activity.errors += done.ok() ? 0 : 1;
  activity.last_error = done.ok() ? "" : done.error().message;
  activity.last_cause = done.cause();
  activity.unshared = done.code() == ErrorCode::kInvalidConfig;
  activity.failing = !done.ok() && !activity.unshared;
}

template <class T>
Task<Status> assign_when_done(Task<T> task, T& result) {
  result = co_await std::move(task);
  co_return Status();
}

template <class Request>
Request remote_log_request(const TableBucket& bucket, model::CoordinatorEpoch epoch) {
  Request request;
  request.set_table_id(bucket.table.value);
  if (bucket.partition) request.set_partition_id(bucket.partition->value);
  request.set_bucket_id(bucket.bucket.value);
  request.set_coordinator_epoch(epoch.value);
  return request;
}

}  // namespace

Task<Status> free_local_segments(std::shared_ptr<replica::Replica> replica, model::Timestamp now) {
  if (!replica->tiers().uploads()) co_return Status();
  if (!replica->is_leader()) replica->tiers().invalidate();  // only the leader knows of each commit
  // The base decides which segments are surplus.
  if (replica->tiers().kind() == remote::TieredLog::Kind::kCompactedTopic)
    (void)co_await replica->tiers().remote();
  const Status verified = co_await replica->tiers().verify_copies(replica->retention(now));
  STROM_CO_TRY(co_await replica->expire_segments(now, false));
  co_return verified;
}

LogTiering::LogTiering(const Services& services, rpc::Channel& coordinator, replica::Peers& peers,
                       const Options& options, const MetricScope& server)
    : services_(services),
      coordinator_(coordinator),
      peers_(peers),
      interval_(options.get(option::kRemoteLogTaskInterval)),
      max_segments_(static_cast<size_t>(options.get(option::kRemoteLogMaxUploadSegments))),
      enabled_(uploads_log_segments(options)),
      compaction_map_bytes_(static_cast<size_t>(options.get(option::kCompactionMapSize).bytes)),
      scrub_interval_(options.get(option::kScrubInterval)),
      scrub_bytes_per_second_(options.get(option::kScrubRate).bytes),
      metrics_(server),
      scope_(services.loop()),
      home_({this}, {&scope_}) {}

void LogTiering::start() {
  if (interval_ == async::Duration(0)) return;
  scope_.spawn(run());
  watching_ = enabled_;
  if (watching_) scope_.spawn(watch());
}

void LogTiering::run_soon() {
  wanted_ = true;
  wake_.notify_all();
}

Task<void> LogTiering::stop() {
  stopping_ = true;
  return scope_.stop();
}

Task<void> LogTiering::run() {
  if (enabled_) {
    for (const std::string& root : co_await configured_roots(services_))
      (void)co_await write_server_marker(services_, root);  // check_roots() retries and reports
  }
  async::Instant next_budget{0};
  while (!scope_.stopping()) {
    if (!wanted_ && co_await wake_.wait(scope_.deadline_after(interval_)) == async::WaitResult::kStopped)
      break;
    wanted_ = false;
    for (bool has_more = true; has_more;) {
      // The extra rounds of backups, consolidation and disk pressure must not raise the rate of deletions.
      if (scope_.loop().now() >= next_budget) {
        merge_budget_.start_round();
        next_budget = scope_.loop().now() + interval_;
      }
      has_more = co_await run_round() && !scope_.stopping();
    }
  }
}

Task<bool> LogTiering::run_round() {
  std::vector<Bucket> buckets;
  const auto find_buckets = [this](TabletShard& shard) { return tiered_buckets(shard, stopping_); };
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    for (const TableBucket& id : co_await services_.tablet(shard, find_buckets, std::vector<TableBucket>())) {
      const auto known = buckets_.find(id);
      buckets.push_back(known != buckets_.end() ? known->second : Bucket{.id = id});
    }
  }
  Roots checked;
  if (enabled_ || !buckets.empty()) {
    if (!std::exchange(watching_, true)) scope_.spawn(watch());
    checked = co_await check_roots();
  } else {
    // Nothing needs remote storage, so it does not matter whether the servers share it.
    root_health_ = RootHealth();
    root_errors_.clear();
    metrics_.unshared.set(0);
  }
  const auto roots = std::make_shared<const Roots>(std::move(checked));
  auto on_owner = [this, roots](const Bucket& bucket) {
    return services_.tablet(
        services_.owner(bucket.id),
        [this, bucket, roots](TabletShard& shard) { return tier(shard, bucket, roots); },
        Bucket{.id = bucket.id});
  };
  size_t at_once = kTieredBucketsAtOnce;
  if (std::ranges::none_of(*roots, [](const auto& root) { return fs::local_path(root.first).ok(); }))
    at_once = kObjectStoreBucketsAtOnce;
  if (consolidates_ && services_.facts().s3 != nullptr) at_once = kObjectStoreBucketsAtOnce;
  choose_routine_audit(buckets);
  const auto tier_one = [&](size_t i) { return assign_when_done(on_owner(buckets[i]), buckets[i]); };
  (void)co_await fs::run_concurrently(scope_.loop(), buckets.size(), at_once, tier_one);
  buckets_.clear();
  uint64_t backlog = 0;
  uint64_t size = 0;
  uint64_t dirty = 0;
  for (const Bucket& bucket : buckets) {
    backlog += bucket.backlog_bytes;
    size += bucket.remote_bytes;
    dirty += bucket.dirty_bytes;
    buckets_.emplace(bucket.id, bucket);
  }
  metrics_.backlog.set(static_cast<double>(backlog));
  metrics_.size.set(static_cast<double>(size));
  metrics_.lost.set(static_cast<double>(std::ranges::count_if(buckets, &Bucket::has_loss)));
  metrics_.compaction_backlog.set(static_cast<double>(dirty));
  start_compaction();
  co_return std::ranges::any_of(buckets, &Bucket::has_more);
}

Task<LogTiering::Roots> LogTiering::check_roots() {
  Roots roots;
  std::set<model::ServerId> unshared;
  for (const std::string& root : co_await configured_roots(services_)) {
    const Status shared = co_await check_shared_root(services_, root, unshared);
    const std::string error = shared.ok() ? "" : shared.error().message;
    if (!shared.ok()) metrics_.errors.add();
    if (std::exchange(root_errors_[root], error) != error && !shared.ok())
      log_warn("server", "log tiering paused, keeping segments local reason={}", error);
    roots.emplace(root, shared);
  }
  metrics_.unshared.set(static_cast<double>(unshared.size()));
  const auto failed = std::ranges::find_if(roots, [](const auto& root) { return !root.second.ok(); });
  if (root_health_.status.ok()) root_health_.failing_since = services_.now();
  root_health_.status = failed != roots.end() ? failed->second : Status();
  root_health_.unshared = std::move(unshared);
  co_return roots;
}

// A remote log that continues in a directory that is no longer configured follows remote.data.dir.
Task<Status> LogTiering::check_root_of(remote::TieredLog& log, const Roots& roots) const {
  const auto status_of = [&](const std::string& root) {
    const auto found = roots.find(root);
    return found != roots.end() ? found->second : roots.at(services_.facts().remote->root());
  };
  // Checked before the manifest is loaded, too, so that no bucket waits for a store that is known to be down.
  STROM_CO_TRY(status_of(STROM_CO_TRY(co_await log.root())));
  if (log.last_remote() != nullptr) co_return Status();
  const auto loaded = co_await log.remote();
  if (!loaded.ok()) co_return log.audit().is_manifest_lost() ? Status() : Status(loaded.error());
  co_return status_of(STROM_CO_TRY(co_await log.root()));
}

Task<LogTiering::Bucket> LogTiering::tier(TabletShard& shard, Bucket bucket,
                                          std::shared_ptr<const Roots> roots) {
  const auto found = shard.replicas.find(bucket.id);
  if (!found.ok() || stopping_) co_return Bucket{.id = bucket.id};
  const std::shared_ptr<replica::Replica>& replica = *found;
  bucket = {.id = bucket.id,
            .clean_in = bucket.clean_in,
            .unforked_in = bucket.unforked_in,
            .is_audit_due = bucket.is_audit_due};
  Status done = co_await check_root_of(replica->tiers(), *roots);
  const bool usable = done.ok() && replica->tiers().uploads();
  if (usable && replica->tiers().kind() != remote::TieredLog::Kind::kTable)
    (void)co_await roll_for_compaction(*replica, services_.now());  // The log reports its own failures.
  if (usable && replica->is_leader()) done = co_await upload(replica, bucket);
  if (usable && !stopping_) {
    Status freed = co_await free_local_segments(replica, services_.now());
    if (done.ok()) done = std::move(freed);
  }
  if (stopping_ || !shard.replicas.find(bucket.id).ok()) co_return Bucket{.id = bucket.id};
  const remote::TieringStats stats =
      replica->tiers().stats(replica->retention(services_.now()), replica->high_watermark());
  bucket.backlog_bytes = replica->is_leader() ? stats.backlog_bytes : 0;
  bucket.remote_bytes = replica->is_leader() ? stats.remote_bytes : 0;
  bucket.listing_pages = replica->is_leader() ? replica->tiers().audit().listing_pages() : 0;
  bucket.has_more = bucket.has_more && bucket.backlog_bytes > 0;
  bucket.has_loss = replica->is_leader() && replica->tiers().audit().loss();
  if (usable) plan_compaction(*replica, bucket);
  record_round(replica->tiers().activity(), done);
  const auto is_reported = [&](const auto& root) {  // by check_roots()
    return !root.second.ok() && root.second.error().message == done.error().message;
  };
  if (done.ok() || std::ranges::any_of(*roots, is_reported)) co_return bucket;
  metrics_.errors.add();
  if (done.error().message != stats.last_error) {
    log_warn("server", "log tiering failed, retrying bucket={} table={} reason={}", bucket.id,
             replica->path(), done.error().message);
  }
  co_return bucket;
}

remote::LogUploader::Round LogTiering::round_of(replica::Replica& replica) {
  const Leader leader{replica.leader_epoch(), replica.replicas()};
  return {.retention = replica.retention(services_.now()),
          .high_watermark = replica.high_watermark(),
          .max_segments = max_segments_,
          .cancelled =
              [this, &replica, epoch = leader.epoch] {
                return stopping_ || !replica.is_leader() || replica.leader_epoch() != epoch;
              },
          .commit =
              [this, &loop = replica.loop(), leader](ManifestCommit manifest) {
                return home_.on(
                    loop, 0,
                    [manifest = std::move(manifest), leader](LogTiering& home) {
                      return home.commit(manifest, leader);
                    },
                    CommitResult{CommitResult::Outcome::kRejected, "the server is shutting down"});
              },
          .keeps_writers = replica.is_diskless(),
          .merge = merge_config_of(replica)};
}

Task<Status> LogTiering::upload(std::shared_ptr<replica::Replica> replica, Bucket& bucket) {
  const auto turn = co_await replica->tiers().audit().take_turn();
  using Depth = remote::LogAudit::Depth;
  const Status audited = co_await audit(*replica, bucket.is_audit_due ? Depth::kRoutine : Depth::kRequested);
  if (std::exchange(replica->tiers().activity().may_have_orphans, false) || !audited.ok())
    bucket.clean_in.reset();
  if (!replica->is_leader() || (!audited.ok() && fs::is_transient(audited.error()))) co_return audited;
  // Each refused commit leaves a manifest behind, so the next one waits for a permit.
  if (refused_ && replica->tiers().activity().failing)
    STROM_CO_TRY(co_await home_.on(
        replica->loop(), 0, [](LogTiering& home) { return home.check_permitted(); }, Services::stopping));
  const model::LeaderEpoch epoch = replica->leader_epoch();
  const auto remote = replica->tiers().last_remote();
  const auto retry = remote != nullptr ? services_.facts().failed_deletions->take_retry(remote->directory)
                                       : FailedDeletions::Retry::kNone;
  if (retry == FailedDeletions::Retry::kDue) bucket.clean_in.reset();
  remote::UploadBackoff& backoff = replica->tiers().activity().backoff;
  // A bucket with the only copy refuses writes until it has uploaded.
  if (audited.ok() && !replica->has_only_copy()) STROM_CO_TRY(backoff.check(replica->loop().now()));
  // What looks like an orphan may be needed for a repair.
  const bool may_clean =
      audited.ok() && retry != FailedDeletions::Retry::kWait && !replica->tiers().audit().has_damage();
  remote::LogUploader::Round round = round_of(*replica);
  round.may_be_forked = bucket.unforked_in != epoch;
  remote::LogUploader uploader(services_.runtime(), replica->tiers(), metrics_.upload, std::move(round));
  const Status done = co_await uploader.run(may_clean && bucket.clean_in != epoch);
  // A round that has committed has wasted no upload, even if its deletions have failed.
  backoff.record(uploader.changed() ? Status() : done, replica->loop().now(), interval_);
  bucket.clean_in = done.ok() && may_clean ? std::optional(epoch) : std::nullopt;
  if (uploader.changed() || bucket.clean_in) bucket.unforked_in = epoch;
  bucket.has_more = done.ok() && uploader.changed();
  co_return audited.ok() ? done : audited;
}

// Without buckets, STROM_UPDATE_WAL_TAILS only asks for a release permit.
Task<Status> LogTiering::check_permitted() {
  const auto response = co_await rpc::call<rpc::ApiKey::kUpdateWalTails>(
      coordinator_, proto::UpdateWalTailsRequest(), scope_.deadline_after(kManifestCommitTimeout));
  if (response.code() == ErrorCode::kStorage) co_return response.error();
  refused_ = false;
  co_return Status();
}

Task<CommitResult> LogTiering::commit(ManifestCommit manifest, Leader leader) {
  auto request = remote_log_request<proto::CommitRemoteLogManifestRequest>(
      manifest.bucket, services_.tablet().coordinator_epoch);
  request.set_remote_log_manifest_path(manifest.path);
  request.set_previous_manifest_path(manifest.previous_path);
  request.set_remote_log_start_offset(manifest.start.value);
  request.set_remote_log_end_offset(manifest.end.value);
  request.set_bucket_leader_epoch(leader.epoch.value);
  const auto response = co_await rpc::call<rpc::ApiKey::kCommitRemoteLogManifest>(
      coordinator_, std::move(request), scope_.deadline_after(kManifestCommitTimeout));
  if (response.code() == ErrorCode::kStorage) refused_ = true;
  if (!response.ok()) co_return CommitResult{CommitResult::Outcome::kUnknown, response.error().message};
  if (!response->commitsuccess()) {
    const bool unshared = response->rejection_code() == static_cast<int32_t>(ErrorCode::kInvalidConfig);
    co_return CommitResult{CommitResult::Outcome::kRejected, response->rejection(),
                           unshared ? ErrorCode::kInvalidConfig : ErrorCode::kStorage};
  }
  for (model::ServerId server : leader.replicas) {
    if (server != services_.facts().server) scope_.spawn(notify(server, manifest));
  }
  co_return CommitResult{CommitResult::Outcome::kCommitted};
}

// A follower that misses this finds the manifest in its own next round.
Task<void> LogTiering::notify(model::ServerId follower, ManifestCommit manifest) {
  auto request = remote_log_request<proto::NotifyRemoteLogOffsetsRequest>(
      manifest.bucket, services_.tablet().coordinator_epoch);
  request.set_remote_start_offset(manifest.start.value);
  request.set_remote_end_offset(manifest.end.value);
  (void)co_await rpc::call<rpc::ApiKey::kNotifyRemoteLogOffsets>(
      peers_.tablet_server(follower), std::move(request), scope_.deadline_after(kRemoteNotifyTimeout));
}

}  // namespace strom::server
