#include "server/backup/apis.h"

#include <algorithm>

#include "async/join.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/proto/backup_copy.pb.h"
#include "rpc/typed.h"
#include "server/backup/backup.h"
#include "server/backup/seal.h"
#include "server/backup/spool_file.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/storage/disk_relief.h"
#include "server/storage/kv_snapshots.h"
#include "server/storage/log_tiering.h"

namespace strom::server::backup {

using async::Task;
using model::Offset;
using proto::PbBackupBucket;

namespace {

constexpr size_t kConcurrentRolls = 16;

Task<Result<proto::BackupNowResponse>> backup_now(Home& home, proto::BackupNowRequest request) {
  const auto backup = home.backup;
  if (backup == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await home.coordinator->until_leads());
  co_return co_await backup->now(std::move(request));
}

Task<Result<proto::BackupHoldResponse>> backup_hold(Home& home, proto::BackupHoldRequest request) {
  const auto backup = home.backup;
  if (backup == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await home.coordinator->until_leads());
  co_return co_await backup->hold(std::move(request));
}

Result<proto::BackupStatusResponse> backup_status(Home& home) {
  if (home.backup == nullptr || !home.coordinator->leads()) return no_coordinator();
  proto::BackupStatusResponse response;
  *response.mutable_status() = home.backup->status();
  return response;
}

// Returns whether the remote log has all rows before the target, which defaults to the log end.
Task<Result<bool>> roll_and_check(TabletShard& shard, PbBackupBucket& entry, model::Timestamp now) {
  const auto replica = STROM_CO_TRY(shard.replicas.find(table_bucket(entry.bucket())));
  if (!replica->is_leader()) co_return make_error(ErrorCode::kNotLeaderOrFollower, "its leader is changing");
  log::Log& log = replica->log();
  if (log.error()) co_return *log.error();
  const Offset target =
      std::min(log.end_offset(), entry.has_target() ? Offset(entry.target()) : Offset(INT64_MAX));
  entry.set_target(target.value);
  if (log.segments().back().base_offset < target) STROM_CO_TRY(co_await log.roll());
  if (log.segments().back().base_offset < target) co_return false;
  const auto& uploaded = replica->tiers().last_remote();
  if (replica->tiers().audit().has_damage() || (uploaded != nullptr && uploaded->rebuilt))
    co_return make_error(ErrorCode::kStorage,
                         "remote storage has lost files of it; see `strom cluster health`");
  const auto pending = remote::pending_segments(replica->tiers(), replica->retention(now), Offset(INT64_MAX));
  if (pending.empty() || pending.front().base_offset >= target) co_return true;
  if (pending.front().end_offset > replica->high_watermark()) {
    co_return make_error(ErrorCode::kNotEnoughReplicas, "its high watermark is {}, expected {}",
                         replica->high_watermark(), pending.front().end_offset);
  }
  const std::string& error = replica->tiers().activity().last_error;
  if (!error.empty()) co_return Error{ErrorCode::kStorage, error};
  co_return false;
}

Task<PbBackupBucket> flush_on_shard(TabletShard& shard, PbBackupBucket entry, model::Timestamp now) {
  const auto uploaded = co_await roll_and_check(shard, entry, now);
  if (uploaded.ok()) {
    entry.set_uploaded(*uploaded);
  } else {
    entry.set_error(uploaded.error().message);
  }
  co_return entry;
}

Task<Result<proto::BackupFlushResponse>> keep_spool(async::Runtime& runtime, Home& home,
                                                    std::string content) {
  if (!content.empty()) STROM_CO_TRY(parse_archive(as_bytes(content)));
  std::vector<std::string> directories;
  for (const auto& directory : home.directories->all()) directories.push_back(directory->path());
  const auto write = [&] { return write_spool(runtime.disk(), directories, as_bytes(content)); };
  // A request that has timed out may still be writing.
  if (std::exchange(home.writes_spool, true))
    co_return make_error(ErrorCode::kRequestTimeOut, "{} is being written; retry", kSpoolFile);
  const Status written = co_await async::run_on(runtime.pool(), home.loop, write);
  home.writes_spool = false;
  STROM_CO_TRY(written);
  co_return proto::BackupFlushResponse();
}

// Does not wait for the uploads, which would hold up control requests on the same connection.
Task<Result<proto::BackupFlushResponse>> flush_buckets(Services& services,
                                                       proto::BackupFlushRequest request) {
  if (request.has_spooled_descriptors()) {
    co_return co_await services.home([&runtime = services.runtime(), content = request.spooled_descriptors()](
                                         Home& home) { return keep_spool(runtime, home, content); });
  }
  if (request.has_seal_ms()) co_return co_await seal_and_upload(services, std::move(request));
  if (request.for_eviction()) {
    EvictionTargets targets;
    for (const PbBackupBucket& entry : request.buckets())
      targets.emplace_back(table_bucket(entry.bucket()), Offset(entry.target()));
    co_await prepare_eviction(services, std::move(targets));
    co_return proto::BackupFlushResponse();
  }
  if (services.facts().backup_dir.empty()) {
    co_return make_error(ErrorCode::kInvalidConfig, "strom.backup.dir is not set on tablet server {}",
                         services.facts().server);
  }
  const auto on_owner = [&services, now = services.now()](PbBackupBucket entry) {
    entry.clear_uploaded();
    return services.tablet(
        services.owner(table_bucket(entry.bucket())),
        [entry, now](TabletShard& shard) { return flush_on_shard(shard, entry, now); }, entry);
  };
  std::vector<PbBackupBucket> entries(request.buckets().begin(), request.buckets().end());
  entries = co_await async::for_each(services.loop(), std::move(entries), kConcurrentRolls, on_owner);
  for (const PbBackupBucket& entry : entries) {
    if (!entry.replace_snapshot()) continue;
    STROM_CO_TRY(co_await services.home([bucket = table_bucket(entry.bucket())](Home& home) -> Status {
      if (home.kv_snapshots != nullptr) home.kv_snapshots->check_soon(bucket);
      return {};
    }));
  }
  if (!std::ranges::all_of(entries, &PbBackupBucket::uploaded)) {
    STROM_CO_TRY(co_await services.home([](Home& home) -> Status {
      if (home.log_tiering != nullptr) home.log_tiering->run_soon();
      return {};
    }));
  }
  proto::BackupFlushResponse response;
  for (PbBackupBucket& entry : entries) *response.add_buckets() = std::move(entry);
  co_return response;
}

}  // namespace

void serve_operator_apis(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kBackupNow>(
      dispatcher, [&services](const rpc::RequestContext&, const proto::BackupNowRequest& request) {
        return services.home([request](Home& home) { return backup_now(home, request); });
      });
  rpc::serve<rpc::ApiKey::kBackupHold>(
      dispatcher, [&services](const rpc::RequestContext&, const proto::BackupHoldRequest& request) {
        return services.home([request](Home& home) { return backup_hold(home, request); });
      });
  rpc::serve<rpc::ApiKey::kBackupStatus>(
      dispatcher, [&services](const rpc::RequestContext&, const proto::BackupStatusRequest&) {
        return services.home([](Home& home) { return backup_status(home); });
      });
}

void serve_flush(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kBackupFlush>(dispatcher, services, flush_buckets);
}

}  // namespace strom::server::backup
