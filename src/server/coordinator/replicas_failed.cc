// STROM_REPLICAS_FAILED: a tablet server can't serve some of its replicas any more, since a disk failed or
// damage was found.
#include "base/logging.h"
#include "rpc/proto/replication.pb.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::ReplicasFailedResponse>> take_note(Services& services,
                                                             proto::ReplicasFailedRequest request) {
  coordinator::ReplicasFailed event{
      model::ServerId(request.tablet_server_id()), model::Incarnation(request.incarnation()), {}};
  for (const proto::PbFailedReplica& replica : request.replicas()) {
    const model::TableBucket bucket = table_bucket(replica.table_bucket());
    log_warn("coordinator", "server reported an offline replica server={} bucket={} reason={}", event.server,
             bucket, replica.reason());
    event.replicas[bucket] = model::LeaderEpoch(replica.leader_epoch());
    if (replica.incomplete()) event.incomplete.insert(bucket);
    if (replica.ahead_of_leader()) event.ahead_of_leader.insert(bucket);
    if (replica.has_discard_snapshots_after())
      event.discard_snapshots_after[bucket] = model::Offset(replica.discard_snapshots_after());
  }
  STROM_CO_TRY(co_await submit(services, std::move(event)));
  co_return proto::ReplicasFailedResponse();
}

}  // namespace

void serve_replicas_failed(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kReplicasFailed>(dispatcher, services, take_note);
}

}  // namespace strom::server
