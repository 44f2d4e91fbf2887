// NOTIFY_REMOTE_LOG_OFFSETS: a bucket has a new manifest, so a follower may free its disk. The offsets in the
// request are not trusted: the follower reads the metadata node and verifies the copies itself.
#include "rpc/proto/remote_log.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/storage/log_tiering.h"

namespace strom::server {

using async::Task;

namespace {

Task<Status> follow_remote_log(TabletShard& shard, model::TableBucket bucket, model::Timestamp now) {
  co_return co_await free_local_segments(STROM_CO_TRY(shard.replicas.find(bucket)), now);
}

Task<Result<proto::NotifyRemoteLogOffsetsResponse>> notify_remote_offsets(
    Services& services, proto::NotifyRemoteLogOffsetsRequest request) {
  STROM_CO_TRY(co_await services.fence(model::CoordinatorEpoch(request.coordinator_epoch())));
  const model::TableBucket bucket = table_bucket(request);
  STROM_CO_TRY(co_await services.tablet(
      services.owner(bucket),
      [bucket, now = services.now()](TabletShard& shard) { return follow_remote_log(shard, bucket, now); },
      Services::stopping));
  co_return proto::NotifyRemoteLogOffsetsResponse();
}

}  // namespace

void serve_notify_remote_log_offsets(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kNotifyRemoteLogOffsets>(dispatcher, services, notify_remote_offsets);
}

}  // namespace strom::server
