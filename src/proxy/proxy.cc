#include "proxy/proxy.h"

#include <algorithm>

#include <arpa/inet.h>

#include "base/crc32c.h"
#include "base/logging.h"
#include "proxy/tunnel.h"
#include "tls/stream.h"

namespace strom::proxy {
namespace {

using async::Address;
using async::Task;

// Above Linux's ephemeral ports.
constexpr uint32_t kFirstDerivedPort = 61'000;
constexpr uint32_t kDerivedPorts = 4'500;

bool is_loopback(const std::string& host) {
  in_addr v4{};
  if (::inet_pton(AF_INET, host.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24 == 127;
  return host == "localhost" || host == "::1";
}

}  // namespace

Task<Result<Address>> Proxy::start() {
  if (!is_loopback(options_.listen.host)) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "cannot listen on {}: traffic to the proxy is not encrypted; expected localhost, "
                         "127.0.0.1 or [::1], with one proxy beside each client",
                         options_.listen.to_string());
  }
  if (std::ranges::find(options_.servers, options_.listen) != options_.servers.end()) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the proxy would connect to itself at {}; listen on another port",
                         options_.listen.to_string());
  }
  bootstrap_ = open_route(options_.servers, STROM_CO_TRY(network_.listen(scope_.loop(), options_.listen)));
  const auto probe = co_await connect(bootstrap_, scope_.until_stopped());
  if (probe.code() == ErrorCode::kAuthenticate) co_return probe.error();
  if (probe.ok()) (*probe)->close();
  if (!probe.ok()) warn("no server is reachable yet", probe.error().message);
  scope_.spawn(forget_unlisted_servers());
  co_return bootstrap_->listener->local();
}

Task<void> Proxy::stop() {
  scope_.request_stop();
  if (bootstrap_ != nullptr) bootstrap_->listener->close();
  for (const auto& [server, route] : routes_) route->listener->close();
  co_await scope_.stop();
  bootstrap_.reset();
  routes_.clear();
}

Proxy::SharedRoute Proxy::open_route(std::vector<Address> servers,
                                     std::unique_ptr<async::Listener> listener) {
  auto route = std::make_shared<Route>(Route{std::move(servers), std::move(listener), scope_.loop().now()});
  scope_.spawn(accept_clients(route));
  return route;
}

Result<Address> Proxy::local_address(const Address& server) {
  auto found = routes_.find(server);
  if (found == routes_.end()) {
    if (routes_.size() >= options_.max_servers)
      return make_error(ErrorCode::kNetwork, "reached the limit of {} server addresses",
                        options_.max_servers);
    auto listener = STROM_TRY(listen_for(server));
    log_info("proxy", "route added server={} listen={}", server.to_string(), listener->local().to_string());
    found = routes_.emplace(server, open_route({server}, std::move(listener))).first;
  }
  found->second->last_listed = scope_.loop().now();
  return found->second->listener->local();
}

// The port is derived from the addresses, so that the metadata of running clients survives a restart of the
// proxy.
Result<std::unique_ptr<async::Listener>> Proxy::listen_for(const Address& server) {
  const std::string key = bootstrap_->listener->local().to_string() + " " + server.to_string();
  const auto port = static_cast<int>(kFirstDerivedPort + crc32c(as_bytes(key)) % kDerivedPorts);
  auto listener = network_.listen(scope_.loop(), {options_.listen.host, port});
  if (listener.ok()) return listener;
  return network_.listen(scope_.loop(), {options_.listen.host, 0});
}

// Measured against the latest listing, not the clock: idle clients keep their metadata for any length of
// time.
Task<void> Proxy::forget_unlisted_servers() {
  while (co_await async::sleep_for(scope_.loop(), options_.forget_after / 2, &scope_.stop_source()) !=
         async::WaitResult::kStopped) {
    async::Instant latest;
    for (const auto& [server, route] : routes_) latest = std::max(latest, route->last_listed);
    std::erase_if(routes_, [&](const auto& entry) {
      Route& route = *entry.second;
      if (latest - route.last_listed <= options_.forget_after) return false;
      log_info("proxy", "route removed server={} listen={}", entry.first.to_string(),
               route.listener->local().to_string());
      route.closed = true;
      route.listener->close();
      return true;
    });
  }
}

Task<void> Proxy::accept_clients(SharedRoute route) {
  while (!route->closed && !scope_.stopping()) {
    auto client = co_await route->listener->accept(scope_.loop());
    if (route->closed || scope_.stopping()) {
      if (client.ok()) (*client)->close();
    } else if (!client.ok()) {
      warn("failed to accept a connection", client.error().message);
      co_await async::sleep_for(scope_.loop(), std::chrono::milliseconds(100), &scope_.stop_source());
    } else if (connections_ >= options_.max_connections) {
      warn("connection refused",
           fmt::format("reached the limit of {} connections", options_.max_connections));
      (*client)->close();
    } else {
      scope_.spawn(serve(std::move(*client), route));
    }
  }
}

Task<void> Proxy::serve(std::unique_ptr<async::Connection> client, SharedRoute route) {
  ++connections_;
  Tunnel tunnel(scope_.loop(), std::move(client), std::bind_front(&Proxy::local_address, this));
  const Status ended =
      co_await tunnel.run(std::bind_front(&Proxy::connect, this, route), scope_.stop_source());
  --connections_;
  if (!ended.ok() && !scope_.stopping()) warn("connection failed", ended.error().message);
}

Task<Result<std::unique_ptr<async::Connection>>> Proxy::connect(SharedRoute route, async::Deadline deadline) {
  Error failure = make_error(ErrorCode::kNetwork, "no server is configured");
  const size_t first = route->turn;
  for (size_t i = 0; i < route->servers.size(); ++i) {
    const Address& server = route->servers[(first + i) % route->servers.size()];
    const async::Deadline attempt = deadline.earlier(scope_.loop().now() + options_.connect_timeout);
    auto connection = co_await network_.connect(scope_.loop(), server, attempt);
    if (connection.ok() && options_.tls != nullptr)
      connection = co_await tls::connect(std::move(*connection), options_.tls, server.host, attempt);
    if (connection.ok()) {
      route->turn = first + i + 1;
      co_return connection;
    }
    if (failure.code != ErrorCode::kAuthenticate) failure = connection.error();
  }
  co_return failure;
}

// `phrase` is a literal.
void Proxy::warn(std::string_view phrase, std::string_view error) {
  LogGate& gate = gates_[phrase];
  if (gate.open(scope_.loop().now().ns))
    log_warn("proxy", "{} suppressed={} error=\"{}\"", phrase, gate.held_back(), error);
}

}  // namespace strom::proxy
