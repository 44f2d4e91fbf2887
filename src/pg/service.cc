#include "pg/service.h"

#include "async/asio_loop.h"
#include "async/run_blocking.h"
#include "auth/loopback.h"
#include "base/logging.h"
#include "http/gate.h"
#include "http/user_connections.h"
#include "pg/listener.h"

namespace strom::pg {

namespace {

// Returns null for plaintext.
Result<std::shared_ptr<tls::Context>> port_certificate(const serve::Host& host) {
  const std::string& mode = host.options.get(option::kPostgresTls);
  const bool uses_tls =
      mode == "auto" ? !host.options.get(option::kSslEnabledListeners).empty() : mode != "false";
  if (!uses_tls) return std::shared_ptr<tls::Context>();
  if (host.certificate != nullptr) return host.certificate;
  return make_error(ErrorCode::kInvalidConfig,
                    "strom.postgres.tls is true, but security.ssl.certificate.path is not set");
}

void log_port(const Port& port, const async::Address& address) {
  log_info("pg", "serving PostgreSQL clients at {} tls={} login={}", address.to_string(), port.tls != nullptr,
           port.requires_login);
  if (auth::is_loopback_host(address.host)) return;
  if (!port.requires_login) {
    log_warn("pg",
             "the PostgreSQL port shows table data without authentication; restrict access to the port "
             "address={}",
             address.to_string());
  } else if (port.tls == nullptr) {
    log_warn("pg",
             "the PostgreSQL port sends table data in clear text; set strom.postgres.tls=true address={}",
             address.to_string());
  }
}

// The sockets are destroyed on their loop.
async::Task<void> close_port(std::unique_ptr<Listener>& listener, serve::UserConnections& users) {
  if (listener != nullptr) co_await listener->stop();
  listener.reset();
  co_await users.close();
}

}  // namespace

struct Service::State {
  State(serve::Host process, std::shared_ptr<tls::Context> certificate)
      : host(std::move(process)),
        port{.host = host,
             .loop = loop,
             .tls = std::move(certificate),
             .requires_login = http::is_secured(host),
             .metrics = PortMetrics(host.metrics.scope("strom_postgres")),
             .memory = {.limit = static_cast<size_t>(host.options.get(option::kPostgresMemory).bytes)},
             .users = users} {}
  ~State() {
    async::run_blocking(loop, [this] { return close_port(listener, users); });
  }

  const serve::Host host;
  SystemClock clock;
  async::AsioLoop loop{clock, "strom-postgres"};
  serve::UserConnections users{loop, http::user_connection_options(host)};
  Port port;
  std::unique_ptr<Listener> listener;
};

Result<std::unique_ptr<Service>> Service::open(const serve::Host& host) {
  const OptionalHostPort address = host.options.get(option::kPostgresListen);
  if (!address) return std::unique_ptr<Service>();
  auto certificate = STROM_TRY(port_certificate(host));
  auto state = std::make_unique<State>(host, std::move(certificate));
  auto socket = host.runtime.network().listen(state->loop, {address->host, address->port});
  if (!socket.ok())
    return make_error(ErrorCode::kNetwork, "strom.postgres.listen: {}", socket.error().message);
  log_port(state->port, (*socket)->local());
  state->listener = std::make_unique<Listener>(state->port, std::move(*socket));
  state->loop.post([listener = state->listener.get()] { listener->start(); });
  return std::unique_ptr<Service>(new Service(std::move(state)));
}

Service::Service(std::unique_ptr<State> state) : state_(std::move(state)) {}

Service::~Service() = default;

}  // namespace strom::pg
