// Server: accepts HTTP connections and passes their requests, one at a time per connection, to a router.
// Lives on: the HTTP loop.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "async/net.h"
#include "async/scope.h"
#include "http/router.h"

namespace strom::http {

class Server {
 public:
  struct Limits {
    size_t connections = 0;
    async::Duration io_timeout;  // for receiving a whole request, and for sending a whole response
  };

  // `router` outlives the server.
  Server(async::EventLoop& loop, std::unique_ptr<async::Listener> listener, const Router& router,
         Limits limits)
      : listener_(std::move(listener)), router_(router), limits_(limits), scope_(loop) {}

  void start() { scope_.spawn(accept_all()); }
  // Cancels running requests and closes all connections.
  async::Task<void> stop();

 private:
  struct Peer;

  async::Task<void> accept_all();
  async::Task<void> serve(std::unique_ptr<async::Connection> connection);
  async::Task<std::optional<Request>> read_request(Peer& peer);
  async::Task<Response> handle(Request request, Peer& peer);
  async::Task<void> reject(async::Connection& connection, Response response);

  std::unique_ptr<async::Listener> listener_;
  const Router& router_;
  const Limits limits_;
  std::vector<async::Connection*> reading_;  // those that wait for a request, oldest first
  async::TaskScope scope_;
};

}  // namespace strom::http
