#include "server/kafka/kafka_dispatcher.h"

#include "server/kafka/kafka_shard.h"
#include "server/transactions/transaction_shard.h"

namespace strom::server {

using async::Task;

void KafkaDispatcher::on_frame(kafka::ApiKey key, FrameHandler handler) {
  const std::string_view name = kafka::api_of(key).name;
  STROM_CHECK(!routes_.contains(key), "Kafka {} has two handlers", name);
  Route& route = routes_[key];
  route.rule = find_kafka_rule(key);
  STROM_CHECK(route.rule != nullptr, "Kafka {} has no authorization rule", name);
  route.handler = std::move(handler);
  const bool writes = key == kafka::ApiKey::kProduce;
  const bool reads = key == kafka::ApiKey::kFetch;
  const std::string label =
      fmt::format("kafka{}", writes || reads || key == kafka::ApiKey::kListOffsets ? name : "Other");
  route.metrics = rpc::RequestMetrics(shard_.metrics.child("request", {{"request", label}}));
  route.traits = {.kind = writes  ? rpc::ApiKind::kWrite
                          : reads ? rpc::ApiKind::kRead
                                  : rpc::ApiKind::kAdmin,
                  .pipelined = writes,
                  .metrics = &route.metrics};
}

Error KafkaDispatcher::invalid(const kafka::RequestHeader& header, const Error& reason) {
  return in_context(reason, "invalid Kafka {} request of version {}", kafka::api_of(header.key).name,
                    header.version);
}

// A client that asks with an unknown version reads the response as version 0, and asks again.
Slice KafkaDispatcher::api_versions(kafka::RequestHeader request) const {
  kafka::ApiVersionsResponse response;
  if (!kafka::api_of(request.key).covers(request.version)) {
    response.error = kafka::Code::kUnsupportedVersion;
    request.version = 0;
  }
  for (const auto& [key, route] : routes_) {
    const kafka::Api& api = kafka::api_of(key);
    response.apis.push_back({static_cast<int16_t>(key), api.min_version, api.max_version});
  }
  const std::string feature = "transaction.version";
  response.supported_features.emplace().push_back({feature, 1, 2});
  if (shard_.services.tablet().transactions->is_supported) {
    response.finalized_epoch = 1;
    response.finalized_features.emplace().push_back({feature, 2, 2});
  }
  return kafka::encode_response(request, std::move(response));
}

const rpc::Protocol::Traits* KafkaDispatcher::traits(int16_t api_key) const {
  const auto found = routes_.find(static_cast<kafka::ApiKey>(api_key));
  return found == routes_.end() ? nullptr : &found->second.traits;
}

// This is not a coroutine, so the request's bytes are freed as soon as the handler lets go of them.
Task<rpc::Response> KafkaDispatcher::serve(rpc::RequestHeader header, rpc::RequestContext context,
                                           Slice body) {
  kafka::RequestHeader request{static_cast<kafka::ApiKey>(header.api_key), header.version, header.id.value};
  const kafka::Api& api = kafka::api_of(request.key);
  if (!api.covers(request.version)) {
    if (request.key == kafka::ApiKey::kApiVersions) return async::ready<rpc::Response>(api_versions(request));
    return async::ready<rpc::Response>(
        invalid(request, kafka::error(kafka::Code::kUnsupportedVersion, "expected version {} to {}",
                                      api.min_version, api.max_version)));
  }
  Result<Slice> message = kafka::read_client_id(request, std::move(body));
  if (!message.ok()) return async::ready<rpc::Response>(invalid(request, message.error()));
  const Route& route = routes_.at(request.key);
  return route.handler({shard_, *route.rule, std::move(context), std::move(request)}, *std::move(message));
}

std::unique_ptr<rpc::ProtocolLogin> KafkaDispatcher::begin_login(
    const rpc::ConnectionInfo& connection) const {
  return make_login_ ? make_login_(connection) : nullptr;
}

}  // namespace strom::server
