#include "server/backup/seal.h"

#include <algorithm>

#include "async/join.h"
#include "server/convert/names.h"
#include "server/storage/log_tiering.h"

namespace strom::server::backup {

using async::Task;

namespace {

constexpr int64_t kLongestDropSealMs = 300'000;
constexpr size_t kConcurrentDropSeals = 16;

using SealedBucket = std::optional<proto::PbBackupBucket>;

SealedBucket confirm_stored_seal(TabletShard& shard, model::TableBucket bucket, int64_t seal) {
  const auto found = shard.replicas.find(bucket);
  if (!found.ok()) return std::nullopt;
  replica::Replica& replica = **found;
  if (!replica.is_leader() || replica.table().refill.seal != seal || replica.lake().has_running_writes() ||
      replica.high_watermark() < replica.log().next_offset())
    return std::nullopt;
  proto::PbBackupBucket sealed;
  write(bucket, *sealed.mutable_bucket());
  sealed.set_sealed_in_epoch(replica.leader_epoch().value);
  return sealed;
}

Task<SealedBucket> seal_and_roll(TabletShard& shard, model::TableBucket bucket, Millis duration,
                                 int64_t stored) {
  if (stored != 0) co_return confirm_stored_seal(shard, bucket, stored);
  const auto found = shard.replicas.find(bucket);
  if (!found.ok() || !(*found)->is_leader() || !(*found)->lake().seal_for_drop(duration))
    co_return SealedBucket();
  log::Log& log = (*found)->log();
  const model::Offset end = log.next_offset();
  const bool has_transactions = log.transactions().is_used() || !log.transactions().is_known();
  const bool is_stable = !has_transactions || (*found)->readable_end() >= end;
  proto::PbBackupBucket sealed;
  write(bucket, *sealed.mutable_bucket());
  sealed.set_target(end.value);
  if (is_stable) sealed.set_sealed_in_epoch((*found)->leader_epoch().value);
  if (!(*found)->is_diskless()) co_return is_stable ? SealedBucket(std::move(sealed)) : SealedBucket();
  // It is uploaded beside an open transaction too, or an incomplete drop would lose all its newest rows.
  if (log.segments().back().base_offset < end && !(co_await log.roll()).ok()) co_return SealedBucket();
  co_return sealed;
}

}  // namespace

Task<Result<proto::BackupFlushResponse>> seal_and_upload(Services& services,
                                                         proto::BackupFlushRequest request) {
  const Millis duration(std::clamp<int64_t>(request.seal_ms(), 0, kLongestDropSealMs));
  std::vector<model::TableBucket> buckets;
  for (const proto::PbBackupBucket& entry : request.buckets())
    buckets.push_back(table_bucket(entry.bucket()));
  const auto on_owner = [&services, duration, stored = request.stored_seal()](model::TableBucket bucket) {
    return services.tablet(
        services.owner(bucket),
        [bucket, duration, stored](TabletShard& shard) {
          return seal_and_roll(shard, bucket, duration, stored);
        },
        SealedBucket());
  };
  proto::BackupFlushResponse response;
  for (SealedBucket& sealed :
       co_await async::for_each(services.loop(), std::move(buckets), kConcurrentDropSeals, on_owner)) {
    if (sealed) *response.add_buckets() = *std::move(sealed);
  }
  if (response.buckets().empty()) co_return response;
  STROM_CO_TRY(co_await services.home([](Home& home) -> Status {
    if (home.log_tiering != nullptr) home.log_tiering->run_soon();
    return {};
  }));
  co_return response;
}

}  // namespace strom::server::backup
