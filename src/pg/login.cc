#include "pg/login.h"

#include <algorithm>

#include "auth/sasl_server.h"
#include "base/display_text.h"
#include "base/endian.h"
#include "base/logging.h"
#include "base/quantity.h"
#include "client/admin.h"
#include "pg/cluster_queries.h"
#include "pg/setting_rules.h"

namespace strom::pg {

using async::Task;
using pgwire::AuthenticationStep;
using pgwire::Startup;

namespace {

// As in the audit log.
constexpr std::string_view kListenerName = "POSTGRES";
constexpr std::string_view kScramMechanism = "SCRAM-SHA-256";
constexpr std::string_view kDefaultSchema = "fluss";

class Handshake {
 public:
  Handshake(Port& port, MessageStream& stream, Login& login)
      : port_(port),
        stream_(stream),
        login_(login),
        timeout_(port.host.options.get(option::kPostgresLoginTimeout)),
        until_(port.loop.now() + timeout_) {}

  Task<Failure> run() {
    bool asked_for_tls = false;
    bool asked_for_gss = false;
    while (true) {
      std::string_view body;
      if (Failure failure = co_await receive(false, body)) co_return failure;
      const Result<Startup> startup = pgwire::decode_startup(body);
      if (!startup.ok()) co_return pgwire::diagnostic_of(startup.error());
      // Most clients send this in plaintext, also when the session has TLS.
      if (startup->kind == Startup::Kind::kCancel) {
        login_.cancel = CancelKey{startup->process_id, std::string(startup->secret)};
        co_return std::nullopt;
      }
      if (startup->kind == Startup::Kind::kSession) {
        if (Failure failure = accept_startup(*startup)) co_return failure;
        co_return co_await authenticate();
      }
      const bool wants_tls = startup->kind == Startup::Kind::kTlsRequest;
      if (std::exchange(wants_tls ? asked_for_tls : asked_for_gss, true) || encrypted_)
        co_return diagnostic(sqlstate::kProtocolViolation, "repeated request for encryption");
      if (Failure failure = co_await answer_encryption(wants_tls && port_.tls != nullptr)) co_return failure;
    }
  }

 private:
  Task<Failure> receive(bool has_type, std::string_view& body) {
    const size_t header = has_type ? pgwire::kHeaderBytes : sizeof(int32_t);
    if (!co_await stream_.fill(header, until_)) co_return timed_out();
    const std::string_view start = stream_.buffered();
    if (has_type && start.front() == 'X') co_return connection_lost();
    if (has_type && start.front() != 'p') {
      co_return diagnostic(sqlstate::kProtocolViolation, "expected a SASL response, found message type {}",
                           static_cast<uint8_t>(start.front()));
    }
    const size_t length = load_be<uint32_t>(as_bytes(start).data() + header - sizeof(int32_t));
    if (length < sizeof(int32_t) || length > kMaxLoginMessageBytes) {
      co_return diagnostic(sqlstate::kProtocolViolation,
                           "invalid message length {}; expected at most {} bytes before the login. This port "
                           "speaks the PostgreSQL protocol, and TLS starts after an SSLRequest",
                           length, kMaxLoginMessageBytes);
    }
    const size_t size = header + length - sizeof(int32_t);
    if (!co_await stream_.fill(size, until_)) co_return timed_out();
    body = stream_.consume(size).substr(header);
    co_return std::nullopt;
  }

  pgwire::Diagnostic timed_out() const {
    return diagnostic(sqlstate::kCanceled, "the login timed out after {} (strom.postgres.login-timeout)",
                      format_duration(timeout_));
  }

  Task<Failure> answer_encryption(bool accepted) {
    // Somebody on the network path could have added these bytes.
    if (accepted && !stream_.buffered().empty())
      co_return diagnostic(sqlstate::kProtocolViolation, "received unencrypted data after SSL request");
    stream_.out() += accepted ? 'S' : 'N';
    if (!co_await stream_.flush()) co_return connection_lost();
    if (!accepted) co_return std::nullopt;
    const Status started = co_await stream_.start_tls(port_.tls, until_);
    encrypted_ = started.ok();
    if (encrypted_) co_return std::nullopt;
    log_debug("pg", "TLS handshake failed peer={} reason={}", stream_.peer(), started.error().message);
    co_return connection_lost();
  }

  Failure accept_startup(const Startup& startup) {
    if (startup.major != 3) {
      return diagnostic(sqlstate::kNotSupported, "unsupported frontend protocol {}.{}; expected 3.0",
                        startup.major, startup.minor);
    }
    if (port_.tls != nullptr && !encrypted_) {
      return diagnostic(sqlstate::kInvalidAuthorization,
                        "this port requires TLS; connect with sslmode=require or sslmode=verify-full");
    }
    SessionFacts& facts = login_.facts;
    std::vector<std::string_view> extensions;
    for (const auto& [name, value] : startup.parameters) {
      if (!is_utf8(value)) {
        return diagnostic(sqlstate::kInvalidEncoding, R"(invalid byte sequence for encoding "UTF8" in "{}")",
                          excerpt(name));
      }
      if (name == "user" || name == "database") {
        (name == "user" ? facts.user : facts.database) = value;
      } else if (name.starts_with("_pq_.")) {
        extensions.push_back(name);
      } else if (name != "replication") {
        login_.settings.emplace_back(name, value);
      } else if (parse_setting_boolean(value).value_or(true)) {
        return diagnostic(sqlstate::kNotSupported,
                          "replication connections are not supported; follow a table's changes with `strom "
                          "scan --follow`, a Fluss client or a Kafka consumer");
      }
    }
    if (facts.user.empty() || facts.user.size() > auth::kMaxUserNameBytes) {
      return diagnostic(sqlstate::kInvalidAuthorization,
                        "the startup message needs a user name of 1 to {} bytes", auth::kMaxUserNameBytes);
    }
    if (facts.database.empty()) facts.database = facts.user;
    if (startup.minor > 0 || !extensions.empty()) pgwire::write_negotiation(stream_.out(), extensions);
    return std::nullopt;
  }

  Task<Failure> authenticate() {
    if (port_.requires_login) {
      if (Failure failure = co_await run_scram()) co_return failure;
    }
    pgwire::write_authentication(stream_.out(), AuthenticationStep::kOk);
    co_return std::nullopt;
  }

  Task<Failure> run_scram() {
    auth::SaslServer sasl(port_.host.access, std::string(kListenerName), stream_.peer());
    pgwire::write_authentication(stream_.out(), AuthenticationStep::kSasl,
                                 std::string(kScramMechanism) + std::string(2, '\0'));
    std::string_view body;
    if (Failure failure = co_await receive(true, body)) co_return failure;
    const Result<pgwire::SaslInitial> initial = pgwire::decode_sasl_initial(body);
    if (!initial.ok() || initial->mechanism != kScramMechanism) {
      co_return diagnostic(sqlstate::kProtocolViolation, "expected a SASLInitialResponse for {}",
                           kScramMechanism);
    }
    Result<auth::SaslServer::Step> step = sasl.step_as(login_.facts.user, initial->token);
    if (!step.ok()) co_return diagnostic(sqlstate::kProtocolViolation, "{}", step.error().message);
    pgwire::write_authentication(stream_.out(), AuthenticationStep::kSaslContinue, step->challenge);
    if (Failure failure = co_await receive(true, body)) co_return failure;
    step = sasl.step_as(login_.facts.user, body);
    if (step.code() == ErrorCode::kRetriableAuthenticate)
      co_return diagnostic(sqlstate::kInvalidAuthorization, "{}", step.error().message);
    if (!step.ok()) {
      co_return diagnostic(sqlstate::kInvalidPassword, R"(password authentication failed for user "{}")",
                           excerpt(login_.facts.user, auth::kMaxUserNameBytes));
    }
    pgwire::write_authentication(stream_.out(), AuthenticationStep::kSaslFinal, step->challenge);
    login_.user = std::move(step->session);
    co_return std::nullopt;
  }

  Port& port_;
  MessageStream& stream_;
  Login& login_;
  const Millis timeout_;
  const async::Instant until_;
  bool encrypted_ = false;
};

Task<Result<std::vector<std::string>>> visible_databases(Port& port, const Login& login,
                                                         async::Deadline deadline) {
  const serve::UserLease user = STROM_CO_TRY(co_await port.users.get(client_identity(login.user), deadline));
  client::Admin admin(user->connection());
  co_return co_await admin.list_databases(deadline);
}

}  // namespace

Task<Failure> log_in(Port& port, MessageStream& stream, Login& login) {
  Handshake handshake(port, stream, login);
  co_return co_await handshake.run();
}

// Lookups work without a coordinator, so a login does not depend on one either.
Task<Failure> choose_database(Port& port, MessageStream& stream, Login& login) {
  constexpr async::Duration kTimeout = std::chrono::seconds(2);
  SessionFacts& facts = login.facts;
  const auto databases =
      co_await visible_databases(port, login, async::Deadline::after(port.loop, kTimeout, &stream.stop()));
  const auto is_listed = [&databases](std::string_view name) {
    return databases.ok() && std::ranges::count(*databases, name) > 0;
  };
  facts.has_public = is_listed("public");
  facts.has_user_schema = is_listed(facts.user);
  facts.schema = facts.database;
  if (is_listed(facts.database)) co_return std::nullopt;
  // Clients connect to these when they are given no database.
  if (facts.database == "postgres" || facts.database == "template1" ||
      (databases.ok() && facts.database == facts.user)) {
    facts.schema = kDefaultSchema;
    co_return std::nullopt;
  }
  const bool may_know = !login.user || port.host.access.allows(*login.user, auth::Operation::kDescribe,
                                                               auth::Resource::database(facts.database));
  if (!databases.ok() || !may_know) co_return std::nullopt;
  co_return diagnostic(sqlstate::kUnknownDatabase, R"(database "{}" does not exist)",
                       excerpt(facts.database));
}

}  // namespace strom::pg
