// NOTIFY_LAKE_TABLE_OFFSET, from both ends: new lake offsets for replicas, or a request to fsync or seal
// them.
#include "async/join.h"
#include "rpc/proto/lake.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/control_client.h"
#include "server/core/handlers.h"
#include "server/storage/batch_stamps.h"
#include "server/tablet/lake_offsets.h"

namespace strom::server {

using async::Task;
using model::TableBucket;

namespace {

constexpr size_t kLakeBucketsAtOnce = 16;
constexpr int kLakeBucketsPerRequest = 10'000;
constexpr int64_t kLongestSealMs = 300'000;

// Buckets that this server does not have are skipped: a replica that is opened later loads its offset.
bool set_lake_ends(TabletShard& shard, const model::LakeOffsets& offsets, model::Timestamp now) {
  for (const auto& [bucket, offset] : offsets) {
    if (const auto replica = shard.replicas.find(bucket); replica.ok())
      (*replica)->lake().set_end(offset, now);
  }
  return true;
}

Task<Status> flush_for_lake(TabletShard& shard, TableBucket bucket, model::Offset end) {
  STROM_CO_TRY(co_await store_lake_stamp(shard, bucket, end));
  const auto replica = shard.replicas.find(bucket);
  co_return replica.ok() ? co_await (*replica)->log().flush() : Status();
}

// The inventory then reveals any log that loses offsets which the lake is about to cover.
Task<Status> record_for_lake(Services& services, std::vector<TableBucket> buckets) {
  std::map<size_t, std::vector<TableBucket>> by_shard;
  for (const TableBucket& bucket : buckets) by_shard[services.owner(bucket)].push_back(bucket);
  std::vector<size_t> shards;
  shards.reserve(by_shard.size());
  for (const auto& [shard, own] : by_shard) shards.push_back(shard);
  const auto persist = [&](size_t shard) {
    return services.tablet(
        shard, [own = by_shard[shard]](TabletShard& tablet) { return tablet.replicas.persist_records(own); },
        Services::stopping);
  };
  for (Status& persisted : co_await async::for_each(services.loop(), shards, kLakeBucketsAtOnce, persist))
    STROM_CO_TRY(std::move(persisted));
  co_return Status();
}

Task<bool> seal_for_expiry(Services& services, TableBucket bucket, Millis duration) {
  if (duration > Millis(0)) (void)co_await lake_lag_of(services, bucket);  // without the offset, no seal
  co_return co_await services.tablet(
      services.owner(bucket),
      [bucket, duration](TabletShard& shard) {
        const auto replica = shard.replicas.find(bucket);
        return replica.ok() && (*replica)->lake().seal_for(duration);
      },
      false);
}

// The buckets are of one table.
Task<Status> reload_lake_node(Services& services, const std::vector<TableBucket>& buckets) {
  for (const TableBucket& bucket : buckets) {
    const auto path = co_await services.tablet(
        services.owner(bucket),
        [bucket](TabletShard& shard) {
          const auto replica = shard.replicas.find(bucket);
          return replica.ok() ? std::optional((*replica)->table().path) : std::nullopt;
        },
        std::optional<model::TablePath>());
    if (path) co_return co_await load_lake_offsets(services, *path, bucket.table);
  }
  co_return Status();
}

// Historical lookups need the new registration if the metadata store fails later. Returns whether to read it.
Task<Result<bool>> note_lake_commit(Services& services, model::TableId table, int64_t snapshot) {
  STROM_CO_TRY(co_await services.home([table, snapshot](Home& home) -> Status {
    home.lake_registrations.note_commit(table, snapshot);
    return {};
  }));
  const MetadataCache::Table* known = services.metadata().find(table);
  co_return known != nullptr && known->info->options.lake_historical_partition;
}

Task<Result<proto::NotifyLakeTableOffsetResponse>> notify_lake_offsets(
    Services& services, proto::NotifyLakeTableOffsetRequest request) {
  STROM_CO_TRY(co_await services.fence(model::CoordinatorEpoch(request.coordinator_epoch())));
  std::vector<TableBucket> buckets;
  std::map<size_t, model::LakeOffsets> offsets;  // by shard
  model::LakeOffsets prepared;
  for (const auto& entry : request.notify_buckets_req()) {
    const TableBucket bucket = buckets.emplace_back(table_bucket(entry));
    prepared[bucket] = model::Offset(entry.prepared_offset());
    if (entry.has_log_end_offset() && entry.log_end_offset() >= 0)
      offsets[services.owner(bucket)][bucket] = model::Offset(entry.log_end_offset());
  }
  bool is_historical = false;
  if (!offsets.empty()) {
    const int64_t snapshot = request.notify_buckets_req(0).snapshot_id();
    is_historical = STROM_CO_TRY(co_await note_lake_commit(services, buckets.front().table, snapshot));
  }
  for (auto& [shard, own] : offsets) {
    co_await services.tablet(
        shard,
        [own = std::move(own), now = services.now()](TabletShard& tablet) {
          return set_lake_ends(tablet, own, now);
        },
        false);
  }
  if (request.reload() && !buckets.empty()) STROM_CO_TRY(co_await reload_lake_node(services, buckets));
  if (is_historical) (void)co_await reload_lake_node(services, buckets);  // A lookup reads it too.
  if (request.flush()) {
    const auto flush = [&](TableBucket bucket) {
      return services.tablet(
          services.owner(bucket),
          [bucket, end = prepared.at(bucket)](TabletShard& shard) {
            return flush_for_lake(shard, bucket, end);
          },
          Services::stopping);
    };
    for (Status& flushed : co_await async::for_each(services.loop(), buckets, kLakeBucketsAtOnce, flush))
      STROM_CO_TRY(std::move(flushed));
    STROM_CO_TRY(co_await record_for_lake(services, buckets));
  }
  proto::NotifyLakeTableOffsetResponse response;
  if (!request.has_seal_ms()) co_return response;
  const Millis duration(std::clamp<int64_t>(request.seal_ms(), 0, kLongestSealMs));
  for (const TableBucket& bucket : buckets) {
    if (co_await seal_for_expiry(services, bucket, duration)) write(bucket, *response.add_sealed());
  }
  co_return response;
}

}  // namespace

void serve_notify_lake_table_offset(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kNotifyLakeTableOffset>(dispatcher, services, notify_lake_offsets);
}

Task<Result<std::vector<TableBucket>>> RpcControlClient::notify_lake(coordinator::Receiver to,
                                                                     model::CoordinatorEpoch epoch,
                                                                     coordinator::LakeNotice notice,
                                                                     async::Deadline deadline) {
  std::vector<TableBucket> sealed;
  for (auto next = notice.offsets.begin(); next != notice.offsets.end();) {
    proto::NotifyLakeTableOffsetRequest request;
    request.set_coordinator_epoch(epoch.value);
    if (notice.flush) request.set_flush(true);
    if (notice.reload) request.set_reload(true);
    if (notice.seal) request.set_seal_ms(notice.seal->count());
    for (; next != notice.offsets.end() && request.notify_buckets_req_size() < kLakeBucketsPerRequest;
         ++next) {
      const auto& [bucket, offset] = *next;
      auto* entry = request.add_notify_buckets_req();
      rpc::set_table_bucket(*entry, bucket);
      entry->set_snapshot_id(notice.snapshot_id);
      if (notice.flush) entry->set_prepared_offset(offset.value);
      if (!notice.flush && !notice.seal && !notice.reload) entry->set_log_end_offset(offset.value);
    }
    rpc::Channel* server = STROM_CO_TRY(channel(to.server));
    const auto response = STROM_CO_TRY(
        co_await rpc::call<rpc::ApiKey::kNotifyLakeTableOffset>(*server, std::move(request), deadline));
    for (const auto& bucket : response.sealed()) sealed.push_back(table_bucket(bucket));
  }
  co_return sealed;
}

}  // namespace strom::server
