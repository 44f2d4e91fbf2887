#include "server/storage/kv_purges.h"

#include "coordinator/load.h"
#include "replica/standby.h"

namespace strom::server {

using async::Task;
using model::TableBucket;

namespace {

constexpr async::Duration kKvPurgePoll = std::chrono::milliseconds(50);

struct UnpurgedBuckets {
  std::vector<TableBucket> led;
  std::vector<TableBucket> followed;
};

UnpurgedBuckets unpurged_buckets(TabletShard& shard) {
  UnpurgedBuckets found;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    const model::Timestamp wanted = replica->table().purged;
    if (wanted == model::kNoTimestamp || !replica->table().has_primary_key() ||
        replica->high_watermark() == model::Offset(0))
      continue;
    if (const kv::KvTablet* tablet = replica->state_if_open()) {
      if (tablet->mark().purged < wanted) found.led.push_back(bucket);
    } else if (const replica::Standby* store = replica->follower_store();
               store != nullptr && store->purged() < wanted) {
      found.followed.push_back(bucket);
    }
  }
  return found;
}

// Replica::kv() fails until the store has all acknowledged deletions.
Result<bool> is_leader_purging(TabletShard& shard, TableBucket bucket, bool starts) {
  const auto replica = STROM_TRY(shard.replicas.find(bucket));
  const auto tablet = STROM_TRY(replica->kv());
  if (starts) tablet->start_purge(replica->table().purged);
  return tablet->is_purging();
}

Task<void> purge_leader(const Services& services, async::TaskScope& scope, TableBucket bucket) {
  for (bool starts = true; !scope.stopping(); starts = false) {
    const auto ask = [bucket, starts](TabletShard& shard) {
      return is_leader_purging(shard, bucket, starts);
    };
    const auto purging = co_await services.tablet(services.owner(bucket), ask, Services::stopping);
    if (!purging.ok() || !*purging) break;
    co_await async::sleep_for(scope.loop(), kKvPurgePoll, &scope.stop_source());
  }
}

Task<Status> purge_follower(const Services& services, TableBucket bucket) {
  const auto snapshots = STROM_CO_TRY(co_await services.home(
      [bucket](Home& home) { return coordinator::read_kv_snapshots(home.metastore, bucket); }));
  if (snapshots.empty()) co_return Status();
  const auto request = [bucket, newest = snapshots.front()](TabletShard& shard) -> Status {
    const auto replica = STROM_TRY(shard.replicas.find(bucket));
    replica::Standby* store = replica->follower_store();
    if (store != nullptr && newest.log_offset >= replica->log().start_offset() &&
        newest.log_offset <= replica->high_watermark())
      store->request_purge(newest.purged);
    return {};
  };
  co_return co_await services.tablet(services.owner(bucket), request, Services::stopping);
}

}  // namespace

Task<void> purge_kv_stores(const Services& services, async::TaskScope& scope) {
  for (size_t shard = 0; shard < services.tablet_shards(); ++shard) {
    const UnpurgedBuckets buckets = co_await services.tablet(shard, unpurged_buckets, UnpurgedBuckets());
    for (const TableBucket& bucket : buckets.followed) {
      if (scope.stopping() || !(co_await purge_follower(services, bucket)).ok()) break;
    }
    for (const TableBucket& bucket : buckets.led) co_await purge_leader(services, scope, bucket);
  }
}

}  // namespace strom::server
