// The client half of the SASL mechanisms PLAIN (RFC 4616), SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, 7677).
//     token = client->first_token();
//     while (true) {
//       challenge = AUTHENTICATE(client->mechanism(), token);      // "" if the response has none
//       next = STROM_TRY(client->next(challenge));
//       if (!next) break;                                          // logged in
//       token = *next;
//     }
// One object per login; one thread. Upstream counterpart: SaslClientAuthenticator.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strom::auth {

struct ClientLogin {
  std::string mechanism = "PLAIN";  // in any case
  std::string user;
  std::string password;
};

class SaslClient {
 public:
  virtual ~SaslClient() = default;
  // In upper case, for AuthenticateRequest.protocol.
  virtual std::string_view mechanism() const = 0;
  virtual std::string first_token() = 0;
  // The next token, or nothing when the login is complete. kAuthenticate for a malformed challenge, and for a
  // SCRAM server that cannot prove that it has the user's verifier. SCRAM takes a few milliseconds of CPU
  // time.
  virtual Result<std::optional<std::string>> next(std::string_view challenge) = 0;
};

// kAuthenticate for an unknown mechanism, or an empty user or password.
Result<std::unique_ptr<SaslClient>> make_sasl_client(ClientLogin login);

}  // namespace strom::auth
