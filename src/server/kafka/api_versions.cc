// ApiVersions: lists the requests that have handlers, and remembers the name of the client's software.
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"

namespace strom::server {

namespace {

rpc::Response list_api_versions(const KafkaCall& call, Slice message) {
  constexpr size_t kMaxSoftwareName = 64;
  const auto request =
      kafka::decode<kafka::ApiVersionsRequest>(call.header.key, call.header.version, std::move(message));
  if (!request.ok()) return KafkaDispatcher::invalid(call.header, request.error());
  if (call.context.current != nullptr) {
    auto identified = std::make_shared<rpc::ConnectionInfo>(**call.context.current);
    identified->client_software = request->software_name.substr(0, kMaxSoftwareName);
    *call.context.current = std::move(identified);
  }
  return call.shard.dispatcher.api_versions(call.header);
}

}  // namespace

void serve_kafka_api_versions(KafkaShard& shard) {
  shard.dispatcher.on_frame(kafka::ApiKey::kApiVersions, [](const KafkaCall& call, Slice message) {
    return async::ready(list_api_versions(call, std::move(message)));
  });
}

}  // namespace strom::server
