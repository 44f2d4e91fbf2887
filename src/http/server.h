// Server: accepts HTTP connections and passes their requests, one at a time per connection, to a router.
// Lives on: the HTTP loop.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "async/net.h"
#include "async/scope.h"
#include "http/router.h"

namespace strom::tls {
class Context;
}  // namespace strom::tls

namespace strom::http {

class Server {
 public:
  struct Limits {
    size_t connections = 0;
    async::Duration io_timeout;  // for receiving a whole request, and for sending a whole response
  };

  // `router` outlives the server. With a `tls` context it serves HTTPS.
  Server(async::EventLoop& loop, std::unique_ptr<async::Listener> listener, const Router& router,
         Limits limits, std::shared_ptr<tls::Context> tls)
      : listener_(std::move(listener)),
        router_(router),
        limits_(limits),
        tls_(std::move(tls)),
        scope_(loop) {}

  void start() { scope_.spawn(accept_all()); }
  // Cancels running requests and closes all connections.
  async::Task<void> stop();

 private:
  struct Peer;
  class PeerUpload;

  async::Task<void> accept_all();
  async::Task<void> serve(std::unique_ptr<async::Connection> connection);
  // Null if it fails.
  async::Task<std::unique_ptr<async::Connection>> handshake(std::unique_ptr<async::Connection> connection);
  async::Task<std::optional<Request>> read_request(Peer& peer);
  async::Task<Response> handle(Request request, Peer& peer);
  async::Task<void> reject(async::Connection& connection, Response response, bool upload);

  std::unique_ptr<async::Listener> listener_;
  const Router& router_;
  const Limits limits_;
  const std::shared_ptr<tls::Context> tls_;
  std::vector<async::Connection*> reading_;  // those that wait for a request, oldest first
  async::TaskScope scope_;
};

}  // namespace strom::http
