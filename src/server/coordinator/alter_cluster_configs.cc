// ALTER_CLUSTER_CONFIGS: options of all servers, changed while they run. The answer comes when this server
// goes by them.
#include "rpc/proto/cluster.pb.h"
#include "rpc/typed.h"
#include "server/backup/restore_copy.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"
#include "server/metadata/dynamic_options.h"

namespace strom::server {

namespace {

// An appended directory is checked like a new list. The coordinator reports invalid values.
async::Task<Status> check_new_locations(Home& home, fs::FileSystem& files,
                                        coordinator::AlterClusterConfigs event) {
  using Kind = coordinator::AlterClusterConfigs::Change::Kind;
  Options::Alterations settings{{"remote.data.dirs.weights", std::nullopt},
                                {"remote.data.dirs.strategy", std::nullopt}};
  for (const auto& change : event.changes) {
    const bool is_location = change.key == "remote.data.dirs" || change.key.starts_with("datalake.");
    if (is_location && (change.kind == Kind::kSet || change.kind == Kind::kAppend))
      settings.emplace_back(change.key, change.value);
  }
  const auto altered = home.options->current().altered(settings);
  if (settings.size() == 2 || !altered.ok()) co_return Status();
  co_return co_await backup::check_apart_from_original(files, home.loop, home.metastore,
                                                       backup::written_locations(*altered, files));
}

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
  STROM_CO_TRY(co_await services.home([event, &files = *services.facts().remote](Home& home) {
    return check_new_locations(home, files, event);
  }));
  STROM_CO_TRY(co_await submit(services, std::move(event), std::move(client)));
  STROM_CO_TRY(co_await services.home([](Home& home) { return home.options->refresh(); }));
  co_return proto::AlterClusterConfigsResponse();
}

}  // namespace

void serve_alter_cluster_configs(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kAlterClusterConfigs>(dispatcher, services, alter);
}

}  // namespace strom::server
