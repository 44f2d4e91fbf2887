#include "server/kafka/sasl_login.h"

#include <algorithm>

#include "base/display_text.h"
#include "kafka/messages/api_versions.h"
#include "kafka/messages/sasl.h"

namespace strom::server {

namespace {

// librdkafka names itself only before its login.
std::string software_name_of(const kafka::RequestHeader& header, Slice message) {
  constexpr size_t kMaxNameBytes = 64;
  if (!kafka::api_of(header.key).covers(header.version)) return {};
  const auto request =
      kafka::decode<kafka::ApiVersionsRequest>(header.key, header.version, std::move(message));
  return request.ok() ? request->software_name.substr(0, kMaxNameBytes) : std::string();
}

}  // namespace

KafkaLogin::KafkaLogin(auth::AccessControl& access, const rpc::ConnectionInfo& connection,
                       ApiVersions api_versions)
    : access_(access),
      listener_(connection.listener),
      peer_(connection.peer),
      api_versions_(std::move(api_versions)),
      sasl_(access, listener_, peer_) {}

KafkaLogin::Step KafkaLogin::step(const Slice& frame) {
  if (bare_tokens_) return take_bare_token(frame);
  kafka::RequestHeader header;
  Result<Slice> message = kafka::read_request_header(header, frame);
  if (!message.ok()) return reject("malformed Kafka request before login");
  const kafka::Api& api = kafka::api_of(header.key);
  if (mechanism_.empty() && header.key == kafka::ApiKey::kApiVersions)
    return {.response = api_versions_(header),
            .client_software = software_name_of(header, *std::move(message))};
  const auto expected = mechanism_.empty() ? kafka::ApiKey::kSaslHandshake : kafka::ApiKey::kSaslAuthenticate;
  if (header.key != expected || !api.covers(header.version))
    return reject(fmt::format("Kafka {} of version {} before login", api.name, header.version));
  return mechanism_.empty() ? handshake(header, *std::move(message))
                            : authenticate(header, *std::move(message));
}

KafkaLogin::Step KafkaLogin::handshake(const kafka::RequestHeader& header, Slice message) {
  const auto request =
      kafka::decode<kafka::SaslHandshakeRequest>(header.key, header.version, std::move(message));
  if (!request.ok()) return reject("malformed Kafka SaslHandshake request");
  kafka::SaslHandshakeResponse response;
  for (const auth::Mechanism mechanism : access_.config().mechanisms)
    response.mechanisms.emplace_back(name_of(mechanism));
  if (std::ranges::count(response.mechanisms, request->mechanism) == 0) {
    response.error = kafka::Code::kUnsupportedSaslMechanism;
    return reject(fmt::format("the mechanism '{}' is not enabled", excerpt(request->mechanism)),
                  kafka::encode_response(header, std::move(response)));
  }
  mechanism_ = request->mechanism;
  bare_tokens_ = header.version == 0;
  return {.response = kafka::encode_response(header, std::move(response))};
}

KafkaLogin::Step KafkaLogin::authenticate(const kafka::RequestHeader& header, Slice message) {
  const auto request =
      kafka::decode<kafka::SaslAuthenticateRequest>(header.key, header.version, std::move(message));
  if (!request.ok()) return reject("malformed Kafka SaslAuthenticate request");
  Result<auth::SaslServer::Step> next = sasl_.step(mechanism_, as_text(request->token.view()));
  if (!next.ok()) {
    const kafka::SaslAuthenticateResponse refusal{.error = kafka::Code::kSaslAuthenticationFailed,
                                                  .message = next.error().message};
    return {.response = kafka::encode_response(header, refusal), .failed = true};
  }
  const kafka::SaslAuthenticateResponse response{.token = Slice::copy(as_bytes(next->challenge))};
  return {.response = kafka::encode_response(header, response), .session = std::move(next->session)};
}

// This form has no way to report an error.
KafkaLogin::Step KafkaLogin::take_bare_token(const Slice& token) {
  Result<auth::SaslServer::Step> next = sasl_.step(mechanism_, as_text(token.view()));
  if (!next.ok()) return {.failed = true};
  Slice challenge = Slice::copy(as_bytes(next->challenge));
  kafka::Codec frame(Buffer(), 0, false);
  frame(challenge);  // A field of bytes starts with its length, as a frame does.
  return {.response = Slice::own(std::move(frame.output())), .session = std::move(next->session)};
}

KafkaLogin::Step KafkaLogin::reject(std::string_view reason, Slice response) {
  access_.record_rejected_login({listener_, peer_, ""}, reason);
  return {.response = std::move(response), .failed = true};
}

}  // namespace strom::server
