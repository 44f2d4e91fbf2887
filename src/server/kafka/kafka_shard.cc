#include "server/kafka/kafka_shard.h"

#include "rpc/identity.h"
#include "server/cluster/identity.h"

namespace strom::server {

KafkaShard::KafkaShard(Services& services, const Options& options, const MetricScope& metrics,
                       const rpc::Dispatcher& fluss)
    : services(services),
      options(options),
      metrics(metrics),
      scope(services.loop()),
      permissions(services),
      topics(services.metadata(), options.get(option::kKafkaDatabase),
             services.facts().identity->cluster_id()),
      dispatcher(*this),
      own_process_(fluss, {.peer = std::string(kKafkaClientPeer),
                           .listener = options.get(option::kInternalListenerName),
                           .session = {.internal = true},
                           .client_software = std::string(rpc::kMemberSoftware)}) {}

rpc::Channel& KafkaShard::coordinator() {
  rpc::Channel* remote = services.tablet().coordinator;
  return remote != nullptr ? *remote : own_process_;
}

const model::Endpoint* KafkaShard::broker(model::ServerId server, std::string_view listener) const {
  const auto& servers = services.metadata().servers();
  const auto found = servers.find(server);
  return found == servers.end() ? nullptr : model::find_endpoint(found->second.endpoints, listener);
}

}  // namespace strom::server
