// Gate: decides whether a request reaches its route. It checks the origin and, on a secured server, the
// login. Written down in docs/operations/security.md. Lives on: the HTTP loop.
#pragma once

#include <memory>
#include <optional>

#include "http/origin.h"
#include "http/router.h"
#include "serve/host.h"

namespace strom::http {

// Whether any listener of this server restricts who may connect.
bool is_secured(const serve::Host& host);
bool uses_https(const serve::Host& host);

class Gate {
 public:
  // `host` and `loop` outlive the gate.
  Gate(const serve::Host& host, async::EventLoop& loop, OriginPolicy origins);

  // The response to a request that is refused. Otherwise sets `request.user`, if the route needs a login.
  async::Task<std::optional<Response>> check(Request& request, Access access);

  // The thread that checks passwords; null unless the server is secured.
  async::Worker* verifier() const { return verifier_.get(); }

 private:
  std::optional<Response> accept_token(Request& request, std::string_view token);
  async::Task<std::optional<Response>> log_in(Request& request);

  const serve::Host& host_;
  async::EventLoop& loop_;
  const OriginPolicy origins_;
  // Null unless the server is secured. A thread of its own keeps password hashing from delaying disk reads.
  std::unique_ptr<async::Worker> verifier_;
};

}  // namespace strom::http
