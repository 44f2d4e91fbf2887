// STROM_CREATE_GROUP_TABLE: a tablet server needs the internal table of consumer groups.
#include "coordinator/feature_gate.h"
#include "model/group_table.h"
#include "rpc/proto/groups.pb.h"
#include "rpc/typed.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::CreateGroupTableResponse>> create_group_table(Home& home, int32_t bucket_count) {
  const auto active = home.coordinator;
  if (active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await coordinator::require_feature(*active, model::feature::kConsumerGroups));
  const model::TablePath& path = model::group_table_path();
  STROM_CO_TRY(co_await active->submit(coordinator::CreateDatabase{path.database, {}, true}));
  STROM_CO_TRY(co_await active->submit(
      coordinator::CreateTable{path, model::group_table_descriptor(bucket_count), true}));
  co_return proto::CreateGroupTableResponse();
}

}  // namespace

void serve_create_group_table(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kCreateGroupTable>(
      dispatcher, [&services](const rpc::RequestContext&, const proto::CreateGroupTableRequest& request) {
        return services.home(
            [buckets = request.bucket_count()](Home& home) { return create_group_table(home, buckets); });
      });
}

}  // namespace strom::server
