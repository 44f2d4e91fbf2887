// The start of a connection: TLS, the startup message, SCRAM and the choice of the database. Lives on: the
// port's loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "auth/session.h"
#include "pg/message_stream.h"
#include "pg/port.h"
#include "pg/settings.h"

namespace strom::pg {

// PostgreSQL has the same limit.
inline constexpr size_t kMaxLoginMessageBytes = 10'000;

struct CancelKey {
  int32_t process_id = 0;
  std::string secret;
};

struct Login {
  std::optional<CancelKey> cancel;    // If it is set, the client wants no session.
  std::optional<auth::Session> user;  // It is empty on a server without logins.
  SessionFacts facts;
  std::vector<NamedValue> settings;
};

// Runs the exchange up to and including AuthenticationOk, within strom.postgres.login-timeout. Every failure
// is fatal.
async::Task<Failure> log_in(Port& port, MessageStream& stream, Login& login);

// Completes `login.facts`. It fails if the user can know that the database does not exist.
async::Task<Failure> choose_database(Port& port, MessageStream& stream, Login& login);

}  // namespace strom::pg
