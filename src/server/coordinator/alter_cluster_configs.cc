// ALTER_CLUSTER_CONFIGS: options of all servers, changed while they run. The answer comes when this server
// goes by them.
#include "rpc/proto/cluster.pb.h"
#include "rpc/typed.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"
#include "server/metadata/dynamic_options.h"

namespace strom::server {

namespace {

async::Task<Result<proto::AlterClusterConfigsResponse>> alter(Services& services, std::string client,
                                                              proto::AlterClusterConfigsRequest request) {
  STROM_CO_TRY(check_change_count(request.alter_configs_size()));
  coordinator::AlterClusterConfigs event;
  for (const proto::PbAlterConfig& message : request.alter_configs()) {
    coordinator::AlterClusterConfigs::Change change{.key = message.config_key()};
    if (message.has_config_value()) change.value = message.config_value();
    change.kind = static_cast<coordinator::AlterClusterConfigs::Change::Kind>(message.op_type());
    event.changes.push_back(std::move(change));
  }
  STROM_CO_TRY(co_await submit(services, std::move(event), std::move(client)));
  STROM_CO_TRY(co_await services.home([](Home& home) { return home.options->refresh(); }));
  co_return proto::AlterClusterConfigsResponse();
}

}  // namespace

void serve_alter_cluster_configs(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kAlterClusterConfigs>(dispatcher, services, alter);
}

}  // namespace strom::server
