// NOTIFY_KV_SNAPSHOT_OFFSET: the coordinator says which part of a changelog is in a snapshot, so that old
// segments may go.
#include "rpc/proto/snapshot.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"

namespace strom::server {

using async::Task;

namespace {

Status keep_log(TabletShard& shard, const model::TableBucket& bucket, model::Offset from) {
  STROM_TRY(shard.replicas.find(bucket))->set_min_retain_offset(from);
  return {};
}

Task<Result<proto::NotifyKvSnapshotOffsetResponse>> notify(Services& services,
                                                           proto::NotifyKvSnapshotOffsetRequest request) {
  STROM_CO_TRY(co_await services.fence(model::CoordinatorEpoch(request.coordinator_epoch())));
  const model::TableBucket bucket = table_bucket(request);
  const model::Offset from(request.min_retain_offset());
  STROM_CO_TRY(co_await services.tablet(
      services.owner(bucket), [bucket, from](TabletShard& shard) { return keep_log(shard, bucket, from); },
      Services::stopping));
  co_return proto::NotifyKvSnapshotOffsetResponse();
}

}  // namespace

void serve_notify_kv_snapshot_offset(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kNotifyKvSnapshotOffset>(dispatcher, services, notify);
}

}  // namespace strom::server
