// GET_CLUSTER_HEALTH: whether all buckets are led and all replicas in sync. A tablet server asks the
// coordinator: what looks after its process, such as a readiness probe, knows no other address.
#include "rpc/proto/cluster.pb.h"
#include "rpc/typed.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

Result<coordinator::ClusterHealth> health_of(const Home& home) {
  if (home.coordinator != nullptr && home.coordinator->leads()) return home.coordinator->health();
  return make_error(
      ErrorCode::kNotCoordinatorLeader,
      "only the active coordinator reports cluster health; refresh the metadata and send the request there");
}

async::Task<Result<proto::GetClusterHealthResponse>> get(Services& services, rpc::RequestContext context) {
  rpc::Channel* const elsewhere = services.tablet_shards() == 0 ? nullptr : services.tablet().coordinator;
  if (elsewhere != nullptr) {
    co_return co_await rpc::call<rpc::ApiKey::kGetClusterHealth>(*elsewhere, proto::GetClusterHealthRequest(),
                                                                 context.deadline);
  }
  const auto health = STROM_CO_TRY(co_await services.home([](Home& home) { return health_of(home); }));
  proto::GetClusterHealthResponse response;
  response.set_num_replicas(health.replicas);
  response.set_in_sync_replicas(health.in_sync);
  response.set_num_leader_replicas(health.buckets);
  response.set_active_leader_replicas(health.active_leaders);
  response.set_status(static_cast<int32_t>(health.status()));
  co_return response;
}

}  // namespace

void serve_get_cluster_health(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kGetClusterHealth>(
      dispatcher, [&services](rpc::RequestContext context, proto::GetClusterHealthRequest) {
        return get(services, std::move(context));
      });
}

}  // namespace strom::server
