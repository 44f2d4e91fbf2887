// STROM_CREATE_GROUP_TABLE: a tablet server needs the internal table of consumer groups, and perhaps the
// feature `consumer-protocol`.
#include "coordinator/feature_gate.h"
#include "model/group_table.h"
#include "rpc/proto/groups.pb.h"
#include "rpc/typed.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::CreateGroupTableResponse>> create_group_table(
    Home& home, proto::CreateGroupTableRequest request) {
  const auto active = home.coordinator;
  if (active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await coordinator::require_feature(*active, model::feature::kConsumerGroups));
  if (request.consumer_protocol())
    STROM_CO_TRY(co_await coordinator::require_feature(*active, model::feature::kConsumerProtocol));
  const model::TablePath& path = model::group_table_path();
  STROM_CO_TRY(co_await active->submit(coordinator::CreateDatabase{path.database, {}, true}));
  STROM_CO_TRY(co_await active->submit(
      coordinator::CreateTable{path, model::group_table_descriptor(request.bucket_count()), true}));
  proto::CreateGroupTableResponse response;
  response.set_consumer_protocol(request.consumer_protocol());
  co_return response;
}

}  // namespace

void serve_create_group_table(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kCreateGroupTable>(
      dispatcher, [&services](const rpc::RequestContext&, const proto::CreateGroupTableRequest& request) {
        return services.home([request](Home& home) { return create_group_table(home, request); });
      });
}

}  // namespace strom::server
