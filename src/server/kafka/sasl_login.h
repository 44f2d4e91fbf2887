// KafkaLogin: the frames of a connection to a SASL listener, until it has logged in.
//     ApiVersions*  SaslHandshake 1  SaslAuthenticate+
//     ApiVersions*  SaslHandshake 0  token+              (frames without a header)
// Anything else ends the connection. One thread at a time. Upstream counterpart: Kafka's
// SaslServerAuthenticator.
#pragma once

#include <functional>

#include "auth/sasl_server.h"
#include "kafka/frame.h"
#include "rpc/protocol.h"

namespace strom::server {

class KafkaLogin final : public rpc::ProtocolLogin {
 public:
  // Returns the whole response to an ApiVersions request.
  using ApiVersions = std::function<Slice(kafka::RequestHeader request)>;

  // `access` outlives it.
  KafkaLogin(auth::AccessControl& access, const rpc::ConnectionInfo& connection, ApiVersions api_versions);

  Step step(const Slice& frame) override;

 private:
  Step handshake(const kafka::RequestHeader& header, Slice message);
  Step authenticate(const kafka::RequestHeader& header, Slice message);
  Step take_bare_token(const Slice& token);
  // Audits a login that fails before any password is checked.
  Step reject(std::string_view reason, Slice response = {});

  auth::AccessControl& access_;
  const std::string listener_;
  const std::string peer_;
  const ApiVersions api_versions_;
  auth::SaslServer sasl_;
  std::string mechanism_;  // empty before the handshake
  bool bare_tokens_ = false;
};

}  // namespace strom::server
