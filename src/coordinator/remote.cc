#include "coordinator/remote.h"

#include "base/logging.h"
#include "coordinator/snapshot_files.h"
#include "model/remote_paths.h"

namespace strom::coordinator {

using async::Task;

Remote::Remote(async::Runtime& runtime, async::EventLoop& loop, fs::FileSystem& files,
               Coordinator& coordinator, Config config)
    : loop_(loop),
      files_(files),
      coordinator_(coordinator),
      config_(std::move(config)),
      numbers_(runtime, loop, files),
      cleaner_(loop, runtime.clock(), coordinator, files, numbers_, config_.await_deletions),
      leases_(runtime, coordinator, numbers_, [this] { cleaner_.look_for_surplus(); }),
      producers_(runtime, coordinator, numbers_, config_.producers_kept_for),
      scope_(loop) {}

void Remote::start() {
  cleaner_.start();
  scope_.spawn(drop_expired_leases());
  scope_.spawn(remove_expired_producers());
}

Task<void> Remote::stop() {
  co_await scope_.stop();
  co_await cleaner_.stop();
}

Task<void> Remote::drop_expired_leases() {
  while (!scope_.stopping()) {
    co_await leases_.drop_expired();
    co_await async::sleep_for(loop_, config_.lease_check_interval, &scope_.stop_source());
  }
}

Task<void> Remote::remove_expired_producers() {
  while (!scope_.stopping()) {
    co_await producers_.remove_expired();
    co_await async::sleep_for(loop_, config_.producer_check_interval, &scope_.stop_source());
  }
}

Result<const Buckets*> Remote::buckets(TableId table, std::optional<PartitionId> partition) const {
  STROM_TRY(coordinator_.check_leads());
  const TableState* found = coordinator_.state().find_table(table);
  if (found == nullptr) return make_error(ErrorCode::kTableNotExist, "table ID {} not found", table);
  if (!partition) return &found->buckets;
  for (const auto& [name, one] : found->partitions) {
    if (one.registration.partition_id == *partition) return &one.buckets;
  }
  return make_error(ErrorCode::kPartitionNotExists, "table {} has no partition with ID {}", found->path,
                    *partition);
}

Status Remote::check_has_snapshots(TableId table) const {
  const TableState* found = coordinator_.state().find_table(table);
  if (found == nullptr || found->schema.has_primary_key()) return {};
  return make_error(ErrorCode::kNonPrimaryKeyTable, "table {} has no primary key, so it has no snapshots",
                    found->path);
}

// The directory is deleted when the snapshot ends, so it must be the snapshot's own.
Status Remote::check_location(const model::KvSnapshot& snapshot) const {
  const auto place = coordinator_.state().find_bucket(snapshot.bucket);
  if (!place)
    return make_error(ErrorCode::kUnknownTableOrBucket, "bucket {} does not exist", snapshot.bucket);
  PhysicalTablePath path{place->table->path, std::nullopt};
  if (place->partition != nullptr) path.partition = place->partition->name;
  const std::string expected = model::remote_paths::kv_dir(path, snapshot.bucket) + "/" +
                               model::remote_paths::snapshot_dir(snapshot.id);
  if (snapshot.location.ends_with("/" + expected)) return {};
  return make_error(ErrorCode::kCorruptRecord, "snapshot {} of bucket {} is stored in {}, expected …/{}",
                    snapshot.id, snapshot.bucket, snapshot.location, expected);
}

Task<Status> Remote::commit(model::KvSnapshot snapshot, LeaderEpoch leader_epoch,
                            CoordinatorEpoch coordinator_epoch) {
  CommitKvSnapshot event{snapshot.bucket,
                         {.id = snapshot.id,
                          .log_offset = snapshot.log_offset,
                          .metadata_path = snapshot.document(),
                          .bytes = snapshot.total_bytes(),
                          .added_bytes = snapshot.incremental_bytes,
                          .widened_to = snapshot.widened_to,
                          .purged = snapshot.purged},
                         leader_epoch,
                         coordinator_epoch};
  // A leader that got no response deletes the files three minutes later, so a slow store must not commit
  // then.
  const async::Instant latest = loop_.now() + std::chrono::minutes(1);
  STROM_CO_TRY(coordinator_.check(event));
  STROM_CO_TRY(check_location(snapshot));
  STROM_CO_TRY(co_await permits_.request());
  STROM_CO_TRY(co_await check_snapshot_files(files_, loop_, snapshot));
  const std::string document = snapshot.to_checksummed_json();
  STROM_CO_TRY(co_await files_.write(loop_, snapshot.document(), Buffer(document.begin(), document.end())));
  if (loop_.now() > latest)
    co_return make_error(ErrorCode::kRequestTimeOut, "timed out writing {}", snapshot.document());
  co_return co_await coordinator_.submit(std::move(event));
}

}  // namespace strom::coordinator
