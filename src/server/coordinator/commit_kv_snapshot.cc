// COMMIT_KV_SNAPSHOT: the leader of a bucket has a snapshot of it in the remote directory.
#include "rpc/proto/snapshot.pb.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::CommitKvSnapshotResponse>> commit(Services& services,
                                                            proto::CommitKvSnapshotRequest request) {
  auto snapshot = STROM_CO_TRY(model::KvSnapshot::parse_json(request.completed_snapshot()));
  const model::LeaderEpoch leader_epoch(request.bucket_leader_epoch());
  const model::CoordinatorEpoch coordinator_epoch(request.coordinator_epoch());
  STROM_CO_TRY(co_await on_coordinator(services, [snapshot = std::move(snapshot), leader_epoch,
                                                  coordinator_epoch](coordinator::Remote& remote) {
    return remote.commit(snapshot, leader_epoch, coordinator_epoch);
  }));
  co_return proto::CommitKvSnapshotResponse();
}

}  // namespace

void serve_commit_kv_snapshot(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kCommitKvSnapshot>(dispatcher, services, commit);
}

}  // namespace strom::server
