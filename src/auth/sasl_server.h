// SaslServer: the server half of one SASL login, with PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. One thread at a
// time. Upstream counterpart: SaslServerAuthenticator.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "auth/access_control.h"

namespace strom::auth {

class SaslServer {
 public:
  struct Step {
    std::string challenge;
    std::optional<Session> session = std::nullopt;  // set when the login is complete
  };

  // `access` outlives it. `peer` is the client's "host:port".
  SaslServer(AccessControl& access, std::string listener, std::string peer)
      : access_(access), listener_(std::move(listener)), peer_(std::move(peer)) {}

  // Takes the fields of an AUTHENTICATE request. Blocks for a few milliseconds. After an error
  // (kAuthenticate), which has been audited, the object must not be used again.
  Result<Step> step(std::string_view mechanism, std::string_view token);
  // A step of SCRAM-SHA-256 for a protocol that names the user outside SASL, and has no other mechanism. The
  // name in the token is ignored, and the session is never internal. It does not block. A lockout is
  // kRetriableAuthenticate.
  Result<Step> step_as(std::string_view user, std::string_view token);

 private:
  // Between the two steps of SCRAM.
  struct Scram {
    Mechanism mechanism;
    std::string user;
    std::string header;  // of the client's first message
    std::string client_nonce;
    std::string nonce;  // the client's and the server's
    std::string transcript;
    Verifier verifier;
  };

  Result<Step> advance(std::string_view mechanism, std::string_view token);
  Result<Step> plain(std::string_view token);
  Result<Step> scram_first(Mechanism mechanism, std::string_view token,
                           std::optional<std::string> user = std::nullopt);
  Result<Step> scram_final(const Scram& scram, std::string_view token);
  Error reject(std::string_view user, std::string reason);

  AccessControl& access_;
  std::string listener_;
  std::string peer_;
  std::optional<Scram> scram_;
};

}  // namespace strom::auth
