#include "http/service.h"

#include "async/asio_loop.h"
#include "async/run_blocking.h"
#include "async/scope.h"
#include "auth/loopback.h"
#include "base/logging.h"
#include "http/api/routes.h"
#include "http/api/write_rows.h"
#include "http/assets.h"
#include "http/gate.h"
#include "http/iceberg/routes.h"
#include "http/probes.h"
#include "http/schemas/routes.h"
#include "http/server.h"
#include "http/user_connections.h"
#include "http/v2/routes.h"
#include "process/cache_directory.h"
#include "process/executable.h"

namespace strom::http {

namespace {

OriginPolicy origin_policy(const serve::Host& host, const HostPort& address) {
  std::vector<std::string> names{address.host};
  for (const std::string_view name : split(host.options.get(option::kHttpAllowedHosts), ','))
    names.emplace_back(name);
  for (const model::Endpoint& endpoint : host.endpoints) names.push_back(endpoint.host);
  for (const Listener& listener : host.options.get(option::kBindListeners))
    names.push_back(listener.address.host);
  return OriginPolicy(names);
}

// Browsers revalidate an asset on each load, so that they see an upgrade at once.
Response asset_response(const Asset& asset, const Request& request) {
  const std::string tag = fmt::format("\"{:x}\"", std::hash<std::string_view>{}(asset.body));
  const bool cached = request.header("if-none-match") == tag;
  return {.status = cached ? 304 : 200,
          .content_type = std::string(asset.content_type),
          .body = cached ? "" : std::string(asset.body),
          .headers = {{"Cache-Control", "no-cache"}, {"ETag", tag}}};
}

void add_asset_routes(Router& router) {
  std::vector<Asset> assets{{"/api/v1/openapi.json", "application/json", openapi_document()}};
  assets.insert(assets.end(), console_assets().begin(), console_assets().end());
  for (const Asset& asset : assets) {
    const Handler handler = [asset](const Request& request, async::StopSource&) {
      return async::ready(asset_response(asset, request));
    };
    router.add("GET", asset.path, Access::kPage, handler);
    if (asset.path == "/index.html") router.add("GET", "/", Access::kPage, handler);
  }
}

// Null for plain HTTP.
Result<std::shared_ptr<tls::Context>> https_context(const serve::Host& host) {
  if (!uses_https(host)) return std::shared_ptr<tls::Context>();
  if (host.certificate != nullptr) return host.certificate;
  return make_error(ErrorCode::kInvalidConfig,
                    "strom.http.tls is true, but security.ssl.certificate.path is not set");
}

bool is_loopback_listener(const async::Address& address) { return auth::is_loopback_host(address.host); }

void log_registry(const serve::Host& host, const async::Address& address, bool encrypted) {
  log_info("registry", "schema registry started url={}://{}", encrypted ? "https" : "http",
           address.to_string());
  if (const auto found = process::find_strom_lake(host.options.get(option::kLakeExecutable)); !found.ok())
    log_warn("registry", "the schema registry cannot register schemas reason={}", found.error().message);
  if (!host.options.get(option::kRegistryUrl).empty())
    log_warn("registry", "pipelines use the registry at strom.registry.url, not the built-in one");
  if (is_loopback_listener(address)) return;
  if (!is_secured(host)) {
    log_warn(
        "registry",
        "the schema registry accepts changes without authentication; restrict access to the port address={}",
        address.to_string());
  } else if (!encrypted) {
    log_warn("registry", "HTTP logins send passwords in clear text; set strom.http.tls=true address={}",
             address.to_string());
  }
}

void log_listener(const serve::Host& host, const async::Address& address, bool encrypted) {
  const std::string url = fmt::format("{}://{}", encrypted ? "https" : "http", address.to_string());
  const bool with_api = host.options.get(option::kHttpApiEnabled);
  log_info("http", "HTTP listener started url={}", url);
  if (with_api) log_info("http", "web console started url={}/", url);
  if (is_loopback_listener(address)) return;
  if (is_secured(host) && !encrypted) {
    log_warn("http", "HTTP logins send passwords in clear text; set strom.http.tls=true address={}",
             address.to_string());
  } else if (!is_secured(host) && with_api) {
    const bool writes = host.options.get(option::kHttpWrites) || host.options.get(option::kHttpSqlWrite);
    log_warn("http",
             "the console and the HTTP API {} table data without authentication; restrict access to the "
             "port or set strom.http.api.enabled=false address={}",
             writes ? "show, change and delete" : "show", address.to_string());
  }
}

// Query processes live for one statement, so the server deletes what they have cached once it expires.
async::Task<void> expire_lake_cache(const serve::Host& host, async::TaskScope& scope) {
  process::CacheDirectory cache(process::CacheSettings::of(host.options), host.runtime.clock());
  const auto expire = [&cache] {
    cache.expire();
    return true;
  };
  while (!scope.stopping()) {
    co_await async::run_on(host.runtime.pool(), scope.loop(), expire);
    co_await async::sleep_for(scope.loop(), cache.settings().expiry_interval(), &scope.stop_source());
  }
}

// Writes wait for replicas and quotas, so they have connections of their own, which never delay a lookup.
serve::UserConnectionOptions writer_connection_options(const serve::Host& host) {
  serve::UserConnectionOptions options = user_connection_options(host);
  options.connection.request_timeout = client::ConnectionOptions().request_timeout;
  return options;
}

// The sockets are destroyed on their loop.
async::Task<void> shut_down(std::unique_ptr<Server>& server, catalog::Warehouse& warehouse,
                            serve::UserConnections& users, serve::UserConnections& writers,
                            async::TaskScope& background) {
  warehouse.shutdown();
  co_await server->stop();
  server.reset();
  co_await background.stop();
  co_await users.close();
  co_await writers.close();
}

}  // namespace

struct Service::State {
  State(serve::Host process, const HostPort& address)
      : host(std::move(process)), gate(host, loop, origin_policy(host, address)) {}

  void serve(std::unique_ptr<async::Listener> listener, std::shared_ptr<tls::Context> tls) {
    const Server::Limits limits{
        .connections = static_cast<size_t>(host.options.get(option::kHttpMaxConnections)),
        .io_timeout = host.options.get(option::kHttpIoTimeout)};
    server = std::make_unique<Server>(loop, std::move(listener), router, limits, std::move(tls));
    loop.post([this] { server->start(); });
  }

  const serve::Host host;
  SystemClock clock;
  async::AsioLoop loop{clock, "strom-http"};
  async::TaskScope background{loop};
  Gate gate;
  catalog::Warehouse warehouse{host.runtime, loop};
  strom::serve::UserConnections users{loop, user_connection_options(host)};
  strom::serve::UserConnections writers{loop, writer_connection_options(host)};
  std::optional<async::Address> catalog_address;
  Router router{[this](Request& request, Access access) { return gate.check(request, access); }};
  std::unique_ptr<Server> server;
};

Result<std::unique_ptr<Service>> Service::open(serve::Host host) {
  const Options& options = host.options;
  const bool is_default = !options.is_set(option::kHttpListen) && host.standalone();
  const OptionalHostPort address =
      is_default ? HostPort{"localhost", kDefaultPort} : options.get(option::kHttpListen);
  if (!address) return std::unique_ptr<Service>();

  const auto tls = STROM_TRY(https_context(host));
  auto state = std::make_unique<State>(std::move(host), *address);
  auto listener = state->host.runtime.network().listen(state->loop, {address->host, address->port});
  if (!listener.ok()) {
    if (!is_default)
      return make_error(ErrorCode::kNetwork, "strom.http.listen: {}", listener.error().message);
    log_warn("http",
             "running without the console and metrics; set strom.http.listen to a free port reason={}",
             listener.error().message);
    return std::unique_ptr<Service>();
  }
  add_probe_routes(state->router, state->host, state->loop);
  if (options.get(option::kHttpApiEnabled)) {
    add_v2_routes(state->router, state->host, state->loop, state->users);
    add_api_routes(state->router, state->host, state->loop, state->users);
    add_write_routes(state->router, state->host, state->loop, state->writers);
    add_asset_routes(state->router);
    iceberg::add_routes(state->router, {state->host, state->loop, state->gate, state->warehouse});
    state->catalog_address = async::Address{address->host, (*listener)->local().port};
  }
  log_listener(state->host, (*listener)->local(), tls != nullptr);
  state->loop.post([&own = *state] { own.background.spawn(expire_lake_cache(own.host, own.background)); });
  state->serve(std::move(*listener), tls);
  return std::unique_ptr<Service>(new Service(std::move(state)));
}

Result<std::unique_ptr<Service>> Service::open_registry(serve::Host host) {
  const OptionalHostPort address = host.options.get(option::kRegistryListen);
  if (!address) return std::unique_ptr<Service>();
  const auto tls = STROM_TRY(https_context(host));
  auto state = std::make_unique<State>(std::move(host), *address);
  auto listener = state->host.runtime.network().listen(state->loop, {address->host, address->port});
  if (!listener.ok())
    return make_error(ErrorCode::kNetwork, "strom.registry.listen: {}", listener.error().message);
  schemas::add_routes(state->router, state->host, state->loop);
  log_registry(state->host, (*listener)->local(), tls != nullptr);
  state->serve(std::move(*listener), tls);
  return std::unique_ptr<Service>(new Service(std::move(state)));
}

Service::Service(std::unique_ptr<State> state) : state_(std::move(state)) {}

std::optional<async::Address> Service::catalog_address() const { return state_->catalog_address; }

Service::~Service() {
  async::run_blocking(state_->loop, [this] {
    return shut_down(state_->server, state_->warehouse, state_->users, state_->writers, state_->background);
  });
}

}  // namespace strom::http
