// SaslHandshake and SaslAuthenticate. A login is served by KafkaLogin, so these handlers only see connections
// that need none, or have had theirs.
#include "kafka/messages/sasl.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/sasl_login.h"

namespace strom::server {

void serve_kafka_logins(KafkaShard& shard) {
  shard.dispatcher.on_login([&shard](const rpc::ConnectionInfo& connection) {
    const KafkaDispatcher& dispatcher = shard.dispatcher;
    return std::make_unique<KafkaLogin>(
        *shard.services.facts().access, connection,
        [&dispatcher](kafka::RequestHeader request) { return dispatcher.api_versions(std::move(request)); });
  });
  shard.dispatcher.on<kafka::SaslHandshakeRequest>([](const KafkaCall&, const kafka::SaslHandshakeRequest&) {
    return async::ready(Result<kafka::SaslHandshakeResponse>(
        kafka::SaslHandshakeResponse{.error = kafka::Code::kIllegalSaslState}));
  });
  shard.dispatcher.on<kafka::SaslAuthenticateRequest>(
      [](const KafkaCall& call, const kafka::SaslAuthenticateRequest&) {
        return async::ready(Result<kafka::SaslAuthenticateResponse>(kafka::SaslAuthenticateResponse{
            .error = kafka::Code::kIllegalSaslState,
            .message = fmt::format("listener {} does not use SASL, or this connection has already logged in",
                                   call.listener())}));
      });
}

}  // namespace strom::server
