// Dispatcher: from a request's API key to the function that answers it. Answers API_VERSIONS from what is
// registered, and AUTHENTICATE of a listener without authentication. Lives on: one shard. Handlers are
// registered before the first request. Upstream counterpart: rpc/protocol/ApiManager and RpcServiceBase.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "async/task.h"
#include "rpc/context.h"
#include "rpc/response.h"

namespace strom::rpc {

// Takes its request by value. Runs up to its first wait before the connection's next request is started.
using Handler = std::function<async::Task<Response>(RequestContext context, Slice body)>;

// Decides whether and how a request reaches its handler.
using Guard = std::function<async::Task<Response>(const ApiRow& row, const Handler& handler,
                                                  RequestContext&& context, Slice&& body)>;

// As it stands in ApiVersions. A server that is both says nothing, and clients skip their check.
enum class ServerType : int32_t { kCoordinator = 1, kTablet = 2 };

// The client's name in the body of an API_VERSIONS request, cut to 64 bytes; empty if the body is malformed.
std::string client_software_of(const Slice& body);

class Dispatcher {
 public:
  explicit Dispatcher(std::optional<ServerType> server_type = std::nullopt);
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;

  // Serves `key` in all versions of the API table. Once per key; not for API_VERSIONS and AUTHENTICATE.
  void on(ApiKey key, Handler handler);
  bool serves(ApiKey key) const;
  // Runs `check` before the handler that serves `key`; its error is the response.
  void precede(ApiKey key, std::function<Status(const RequestContext&, const Slice& body)> check);
  // Every request of a served key and version then goes to the guard, which must apply permission.h.
  void set_guard(Guard guard) { guard_ = std::move(guard); }
  // Hears the software name and version of each API_VERSIONS request.
  using HandshakeObserver =
      std::function<void(const ConnectionInfo& connection, std::string_view name, std::string_view version)>;
  void observe_handshakes(HandshakeObserver observer) { observer_ = std::move(observer); }

  // A key that is not served, or a version outside of the table's: error kUnsupportedVersion. A request that
  // the connection has no permission for (permission.h): kAuthorization.
  async::Task<Response> dispatch(RequestContext context, Slice body) const;

 private:
  Response api_versions(const RequestContext& context, const Slice& body) const;

  std::optional<ServerType> server_type_;
  std::vector<Handler> handlers_;  // by row of the API table
  HandshakeObserver observer_;
  Guard guard_;
};

}  // namespace strom::rpc
