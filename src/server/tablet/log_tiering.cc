#include "server/tablet/log_tiering.h"

#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "async/join.h"
#include "base/logging.h"
#include "model/remote_log_paths.h"
#include "rpc/proto/remote_log.pb.h"
#include "rpc/typed.h"
#include "server/cluster_id.h"
#include "server/tablet/stored_logs.h"

namespace strom::server {

using async::Task;
using model::TableBucket;
using remote::CommitResult;
using remote::ManifestCommit;

namespace {

// With a directory as the store, each upload occupies an I/O thread.
constexpr size_t kTieredBucketsAtOnce = 2;
constexpr async::Duration kManifestCommitTimeout = std::chrono::seconds(30);
constexpr async::Duration kRemoteNotifyTimeout = std::chrono::seconds(10);

// Logs that have never rolled need no tiering.
std::vector<TableBucket> rolled_buckets(TabletShard& shard) {
  std::vector<TableBucket> buckets;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    if (replica->log().segments().back().base_offset > model::Offset(0)) buckets.push_back(bucket);
  }
  return buckets;
}

// The servers that are assigned a replica of one of this shard's buckets, whether or not they are running.
std::set<model::ServerId> fellow_replicas(TabletShard& shard) {
  std::set<model::ServerId> servers;
  for (const auto& [bucket, replica] : shard.replicas.replicas())
    servers.insert(replica->replicas().begin(), replica->replicas().end());
  return servers;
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
      metrics_(server),
      scope_(services.loop()),
      home_({this}, {&scope_}) {}

void LogTiering::start() {
  if (enabled_) scope_.spawn(run());
}

Task<void> LogTiering::stop() {
  stopping_ = true;
  return scope_.stop();
}

Task<void> LogTiering::run() {
  (void)co_await write_marker();  // check_shared() retries and reports
  while (co_await async::sleep_for(scope_.loop(), interval_, &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    while (co_await run_round() && !scope_.stopping()) {
    }
  }
}

Task<bool> LogTiering::run_round() {
  const Status shared = co_await check_shared();
  const std::string error = shared.ok() ? "" : shared.error().message;
  if (!shared.ok()) metrics_.errors.add();
  if (std::exchange(sharing_error_, error) != error && !shared.ok())
    log_warn("server", "log tiering paused, keeping segments local reason={}", error);

  std::vector<Bucket> buckets;
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    for (const TableBucket& id :
         co_await services_.tablet(shard, rolled_buckets, std::vector<TableBucket>())) {
      const auto known = buckets_.find(id);
      buckets.push_back(known != buckets_.end() ? known->second : Bucket{.id = id});
    }
  }
  auto on_owner = [this, upload = shared.ok()](const Bucket& bucket) {
    return services_.tablet(
        services_.owner(bucket.id),
        [this, bucket, upload](TabletShard& shard) { return tier(shard, bucket, upload); },
        Bucket{.id = bucket.id});
  };
  buckets = co_await async::for_each(scope_.loop(), std::move(buckets), kTieredBucketsAtOnce, on_owner);
  buckets_.clear();
  uint64_t backlog = 0;
  uint64_t size = 0;
  for (const Bucket& bucket : buckets) {
    backlog += bucket.backlog_bytes;
    size += bucket.remote_bytes;
    buckets_.emplace(bucket.id, bucket);
  }
  metrics_.backlog.set(static_cast<double>(backlog));
  metrics_.size.set(static_cast<double>(size));
  co_return std::ranges::any_of(buckets, &Bucket::has_more);
}

// Nothing may be uploaded to the empty mount point of an unmounted directory, or to another cluster's.
Task<Status> LogTiering::check_root() {
  co_return co_await services_.home([files = services_.facts().remote](Home& home) {
    return check_remote_root(*files, home.metastore, home.loop);
  });
}

Task<Status> LogTiering::write_marker() {
  if (services_.tablet().coordinator == nullptr) co_return Status();  // standalone
  STROM_CO_TRY(co_await check_root());
  fs::FileSystem& files = *services_.facts().remote;
  co_return co_await files.write(
      scope_.loop(),
      fmt::format("{}/{}/{}", files.root(), model::remote_paths::kServerMarkerDir, services_.facts().server),
      {});
}

// Any tablet server may have to serve this server's uploads one day, so all of them must see the same files.
Task<Status> LogTiering::check_shared() {
  STROM_CO_TRY(co_await check_root());
  if (services_.tablet().coordinator == nullptr) co_return Status();
  fs::FileSystem& files = *services_.facts().remote;
  const auto markers = STROM_CO_TRY(co_await files.list(
      scope_.loop(), fmt::format("{}/{}", files.root(), model::remote_paths::kServerMarkerDir)));
  auto has_marker = [&](model::ServerId server) {
    return std::ranges::count(markers, fmt::to_string(server.value), &fs::FileEntry::name) > 0;
  };
  if (!has_marker(services_.facts().server)) STROM_CO_TRY(co_await write_marker());
  std::set<model::ServerId> readers;
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard)
    readers.merge(co_await services_.tablet(shard, fellow_replicas, std::set<model::ServerId>()));
  for (const auto& [server, address] : services_.metadata().servers()) readers.insert(server);
  std::vector<int32_t> missing;
  for (const model::ServerId server : readers) {
    if (server != services_.facts().server && !has_marker(server)) missing.push_back(server.value);
  }
  metrics_.unshared.set(static_cast<double>(missing.size()));
  if (missing.empty()) co_return Status();
  co_return make_error(
      ErrorCode::kStorage,
      "remote.data.dir {} is not shared with tablet servers {}; mount the same storage on all "
      "servers, or set remote.log.task-interval-duration to 0",
      files.root(), fmt::join(missing, ","));
}

Task<LogTiering::Bucket> LogTiering::tier(TabletShard& shard, Bucket bucket, bool upload) {
  const auto found = shard.replicas.find(bucket.id);
  if (!found.ok() || stopping_) co_return Bucket{.id = bucket.id};
  const std::shared_ptr<replica::Replica>& replica = *found;
  bucket.has_more = false;
  Status done;
  if (upload && replica->is_leader()) done = co_await this->upload(replica, bucket);
  if (upload && !stopping_) {
    Status freed = co_await free_local_segments(replica, services_.now());
    if (done.ok()) done = std::move(freed);
  }
  bucket.backlog_bytes = bucket.remote_bytes = 0;
  if (replica->is_leader()) {
    const remote::TieredLog& log = replica->tiers();
    for (const auto& segment :
         remote::pending_segments(log, replica->retention(services_.now()), replica->high_watermark())) {
      bucket.backlog_bytes += segment.bytes;
    }
    if (log.last_remote() != nullptr) bucket.remote_bytes = log.last_remote()->manifest.bytes();
  }
  bucket.has_more = bucket.has_more && bucket.backlog_bytes > 0;
  const bool failed = !done.ok() && !stopping_ && shard.replicas.find(bucket.id).ok();
  if (failed) metrics_.errors.add();
  const std::string error = failed ? done.error().message : "";
  if (std::exchange(bucket.last_error, error) != error && failed) {
    log_warn("server", "log tiering failed, retrying bucket={} table={} reason={}", bucket.id,
             replica->path(), error);
  }
  co_return bucket;
}

Task<Status> LogTiering::upload(std::shared_ptr<replica::Replica> replica, Bucket& bucket) {
  const Leader leader{replica->leader_epoch(), replica->replicas()};
  async::EventLoop& loop = replica->tiers().store()->loop();
  remote::LogUploader::Round round{
      .retention = replica->retention(services_.now()),
      .high_watermark = replica->high_watermark(),
      .max_segments = max_segments_,
      .cancelled =
          [&] { return stopping_ || !replica->is_leader() || replica->leader_epoch() != leader.epoch; },
      .commit =
          [&](ManifestCommit manifest) {
            return home_.on(
                loop, 0,
                [manifest = std::move(manifest), leader](LogTiering& home) {
                  return home.commit(manifest, leader);
                },
                CommitResult{CommitResult::Outcome::kRejected, "the server is shutting down"});
          }};
  remote::LogUploader uploader(services_.runtime(), replica->tiers(), metrics_.upload, std::move(round));
  const Status done = co_await uploader.run(bucket.clean_in != leader.epoch);
  bucket.clean_in = done.ok() ? std::optional(leader.epoch) : std::nullopt;
  bucket.has_more = done.ok() && uploader.changed();
  co_return done;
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
  if (!response.ok()) co_return CommitResult{CommitResult::Outcome::kUnknown, response.error().message};
  if (!response->commitsuccess())
    co_return CommitResult{CommitResult::Outcome::kRejected, response->rejection()};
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
