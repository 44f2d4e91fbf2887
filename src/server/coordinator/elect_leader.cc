// STROM_ELECT_LEADER: the operator says who leads a bucket, also when acknowledged rows are lost by it.
#include "coordinator/table_names.h"
#include "rpc/proto/replication.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<model::ServerId>> elect_at_home(Home& home, model::TableBucket bucket,
                                                   model::ServerId leader, bool accept_loss) {
  const auto salvage = home.salvage;
  const auto active = home.coordinator;
  if (salvage == nullptr || active == nullptr) co_return no_coordinator();
  const auto elected = co_await salvage->elect(bucket, leader, accept_loss);
  if (!elected.ok()) co_return coordinator::with_table_name(elected.error(), bucket.table, active->state());
  co_return elected;
}

async::Task<Result<proto::ElectLeaderResponse>> elect(Services& services, proto::ElectLeaderRequest request) {
  const model::ServerId wanted = request.has_leader() ? model::ServerId(request.leader()) : model::kNoServer;
  const model::ServerId leader = STROM_CO_TRY(co_await services.home(
      [bucket = table_bucket(request.table_bucket()), wanted, loss = request.accept_loss()](Home& home) {
        return elect_at_home(home, bucket, wanted, loss);
      }));
  proto::ElectLeaderResponse response;
  response.set_leader(leader.value);
  co_return response;
}

}  // namespace

void serve_elect_leader(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kElectLeader>(dispatcher,
                                        [&services](rpc::RequestContext, proto::ElectLeaderRequest request) {
                                          return elect(services, std::move(request));
                                        });
}

}  // namespace strom::server
