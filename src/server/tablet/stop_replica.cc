// STOP_REPLICA: the coordinator takes buckets away from this server, mostly because their table was dropped.
#include "rpc/proto/replication.pb.h"
#include "server/convert/control.h"
#include "server/core/handlers.h"
#include "server/tablet/orders.h"

namespace strom::server {

using async::Task;

namespace {

Task<Result<proto::StopReplicaResponse>> stop_replica(Services& services, proto::StopReplicaRequest request) {
  STROM_CO_TRY(co_await check_order(services, request));
  auto orders = STROM_CO_TRY(replica_stops(request));
  proto::StopReplicaResponse response;
  co_await carry_out(services, std::move(orders), &replica::ReplicaSet::stop_replicas,
                     *response.mutable_stop_replicas_resp());
  co_return response;
}

}  // namespace

void serve_stop_replica(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kStopReplica>(dispatcher, services, stop_replica);
}

}  // namespace strom::server
