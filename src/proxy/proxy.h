// Proxy: gives TLS to Fluss clients that have none. It has a plaintext loopback listener for bootstrapping,
// and one for each server address that it has seen in a response. Lives on: one loop. Manual:
// docs/operations/tls.md.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "async/net.h"
#include "async/scope.h"
#include "base/log_gate.h"
#include "tls/context.h"

namespace strom::proxy {

struct ProxyOptions {
  async::Address listen = {"localhost", 9123};  // loopback; port 0 selects a free one
  std::vector<async::Address> servers = {};     // to bootstrap from
  std::shared_ptr<tls::Context> tls = nullptr;  // null only in tests
  size_t max_connections = 1024;
  size_t max_servers = 1024;
  async::Duration connect_timeout = std::chrono::seconds(5);  // per server, with the handshake
  // A server's listener is closed when responses have listed only other servers for this long.
  async::Duration forget_after = std::chrono::minutes(10);
};

class Proxy {
 public:
  Proxy(async::Network& network, async::EventLoop& loop, ProxyOptions options)
      : network_(network), options_(std::move(options)), scope_(loop) {}

  // Returns the bootstrap address for clients. Fails for a rejected certificate, but not for servers that are
  // down.
  async::Task<Result<async::Address>> start();
  // Must complete before the proxy is destroyed.
  async::Task<void> stop();

 private:
  struct Route {
    std::vector<async::Address> servers;  // tried in turn
    std::unique_ptr<async::Listener> listener;
    async::Instant last_listed;
    size_t turn = 0;
    bool closed = false;
  };
  using SharedRoute = std::shared_ptr<Route>;

  SharedRoute open_route(std::vector<async::Address> servers, std::unique_ptr<async::Listener> listener);
  Result<async::Address> local_address(const async::Address& server);
  Result<std::unique_ptr<async::Listener>> listen_for(const async::Address& server);
  async::Task<void> forget_unlisted_servers();
  async::Task<void> accept_clients(SharedRoute route);
  async::Task<void> serve(std::unique_ptr<async::Connection> client, SharedRoute route);
  async::Task<Result<std::unique_ptr<async::Connection>>> connect(SharedRoute route,
                                                                  async::Deadline deadline);
  void warn(std::string_view phrase, std::string_view error);

  async::Network& network_;
  const ProxyOptions options_;
  async::TaskScope scope_;
  SharedRoute bootstrap_;
  std::map<async::Address, SharedRoute> routes_;
  size_t connections_ = 0;
  std::map<std::string_view, LogGate> gates_;
};

}  // namespace strom::proxy
