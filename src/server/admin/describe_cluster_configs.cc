// DESCRIBE_CLUSTER_CONFIGS: the options that are set, and whether in this server's configuration or for the
// whole cluster while it runs.
#include "rpc/proto/cluster.pb.h"
#include "rpc/typed.h"
#include "server/core/handlers.h"
#include "server/metadata/dynamic_options.h"
#include "server/storage/reported_roots.h"

namespace strom::server {

namespace {

async::Task<Result<proto::DescribeClusterConfigsResponse>> describe(Services& services) {
  auto options = STROM_CO_TRY(co_await services.home(
      [](Home& home) { return Result<std::vector<DescribedOption>>(home.options->describe()); }));
  const ReportedRoots roots = STROM_CO_TRY(co_await reported_roots(services));
  proto::DescribeClusterConfigsResponse response;
  for (const DescribedOption& option : options) {
    auto* config = response.add_configs();
    config->set_config_key(option.key);
    if (option.value)
      config->set_config_value(option.key == "remote.data.dir" ? roots.root(option.value) : *option.value);
    config->set_config_source(option.altered ? "DYNAMIC_SERVER_CONFIG" : "INITIAL_SERVER_CONFIG");
  }
  co_return response;
}

}  // namespace

void serve_describe_cluster_configs(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kDescribeClusterConfigs>(
      dispatcher,
      [&services](rpc::RequestContext, proto::DescribeClusterConfigsRequest) { return describe(services); });
}

}  // namespace strom::server
