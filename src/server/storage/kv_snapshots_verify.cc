// Checks of a bucket's latest snapshot while its leader has the rows to replace it. Without a standby, a
// failover depends on this snapshot, and later snapshots inherit its files.
#include "base/logging.h"
#include "coordinator/snapshot_files.h"
#include "log/log_directory.h"
#include "remote/snapshot_restore.h"
#include "server/storage/kv_snapshots.h"

namespace strom::server {

using async::Task;

namespace {

constexpr size_t kIdleSnapshotChecksPerInterval = 10;
// In the bucket's data directory.
constexpr std::string_view kScrubDownload = ".strom_scrub";

Result<std::string> scrub_download_path(TabletShard& shard, const model::TableBucket& bucket) {
  return async::join_path(STROM_TRY(shard.replicas.find(bucket))->log().directory().path(), kScrubDownload);
}

}  // namespace

bool KvSnapshots::is_idle_check_due(Bucket& bucket) const {
  if (bucket.failing || bucket.latest_is_lost || !bucket.corrupt_files.empty()) return true;
  const size_t period =
      (buckets_.size() + kIdleSnapshotChecksPerInterval - 1) / kIdleSnapshotChecksPerInterval;
  return period <= 1 || ++bucket.idle_looks % period == 0;
}

Task<Status> KvSnapshots::check_base(const Bucket& bucket) {
  fs::FileSystem& files = *services_.facts().remote;
  model::KvSnapshot stored = STROM_CO_TRY(
      co_await remote::read_description(files, scope_.loop(), bucket.base->document(), bucket.id));
  for (const model::KvSnapshotFile& file : stored.files()) {
    if (bucket.corrupt_files.contains(file.remote_name()))
      co_return make_error(ErrorCode::kCorruptRecord, "{} is corrupt", file.path);
  }
  co_return co_await coordinator::check_snapshot_files(files, scope_.loop(), std::move(stored));
}

Task<Result<bool>> KvSnapshots::base_needs_replacing(Bucket& bucket, model::LeaderEpoch epoch) {
  if (bucket.latest_is_lost) {  // Its files may have come back.
    bucket.tidy_in.reset();
    STROM_CO_TRY(co_await tidy(bucket, epoch));
  }
  if (bucket.latest_is_lost || !bucket.base) co_return bucket.latest_is_lost;
  const Status intact = co_await check_base(bucket);
  if (intact.ok()) co_return false;
  if (intact.code() != ErrorCode::kCorruptRecord) co_return intact.error();
  const int64_t id = bucket.base->id;
  bucket.tidy_in.reset();
  STROM_CO_TRY(co_await tidy(bucket, epoch));  // drops the files that can't be reused
  log_warn("server", "replacing a corrupt snapshot bucket={} table={} snapshot={} reason={}", bucket.id,
           bucket.path, id, intact.error().message);
  bucket.latest_is_lost = true;
  co_return true;
}

// A bucket is first due at a random time within the interval, so that a restart neither downloads everything
// nor postpones the scrub forever.
Task<void> KvSnapshots::scrub_snapshots() {
  const async::Duration interval = options_.get(option::kScrubInterval);
  if (interval.count() == 0) co_return;
  const async::Duration pause =
      std::clamp<async::Duration>(interval / 4, std::chrono::milliseconds(50), std::chrono::minutes(10));
  while (co_await async::sleep_for(scope_.loop(), pause, &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    const auto buckets = buckets_;
    for (const auto& [id, bucket] : buckets) {
      if (!bucket->scrub_at) {
        const uint64_t delay = services_.runtime().random() % static_cast<uint64_t>(interval.count());
        bucket->scrub_at = scope_.loop().now() + async::Duration(static_cast<int64_t>(delay));
      }
      if (!bucket->base || scope_.loop().now() < *bucket->scrub_at) continue;
      bucket->scrub_at = scope_.loop().now() + interval;
      const Status scrubbed = co_await scrub_base(bucket);
      if (!scrubbed.ok() && !scope_.stopping())
        log_warn("server", "snapshot scrub failed bucket={} reason={}", id, scrubbed.error().message);
    }
  }
}

Task<Status> KvSnapshots::scrub_base(BucketRef bucket) {
  const std::vector<model::KvSnapshotFile> files = bucket->base->files();
  const auto local = co_await services_.tablet(
      services_.owner(bucket->id),
      [id = bucket->id](TabletShard& shard) { return scrub_download_path(shard, id); }, Services::stopping);
  if (!local.ok()) co_return Status();  // the replica is gone
  const auto rate = static_cast<double>(options_.get(option::kScrubRate).bytes);
  for (const model::KvSnapshotFile& file : files) {
    if (scope_.stopping()) break;
    const Status verified =
        co_await remote::download_verified(*services_.facts().remote, scope_.loop(), file, *local);
    co_await remove_local(*local);
    // Files that a newer snapshot no longer needs may have been deleted meanwhile.
    const bool needed = bucket->base && std::ranges::count(bucket->base->files(), file) > 0;
    if (needed && verified.code() == ErrorCode::kCorruptRecord) {
      log_warn("server", "snapshot scrub found a corrupt file bucket={} reason={}", bucket->id,
               verified.error().message);
      bucket->corrupt_files.insert(file.remote_name());
    } else if (needed) {
      STROM_CO_TRY(verified);
    }
    const async::Duration pause(static_cast<int64_t>(static_cast<double>(file.size) / rate * 1e9));
    co_await async::sleep_for(scope_.loop(), pause, &scope_.stop_source());
  }
  co_return Status();
}

}  // namespace strom::server
