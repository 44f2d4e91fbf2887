// Protocol: another request protocol than Fluss's, served by the same connections with the same limits,
// budgets, quotas and TLS. Its requests start with the twelve bytes of a Fluss request (frame.h), and its
// responses leave in the order of the requests. Lives on: one shard.
#pragma once

#include <memory>
#include <optional>

#include "async/task.h"
#include "rpc/context.h"
#include "rpc/frame.h"
#include "rpc/metrics.h"

namespace strom::rpc {

// One connection's login on a SASL listener, within the limits of login.h.
class ProtocolLogin {
 public:
  struct Step {
    Slice response = {};                            // a whole frame; may be empty
    std::optional<Session> session = std::nullopt;  // set when the login is complete
    bool failed = false;                            // the connection is closed after the response
    std::string client_software = {};               // set if the frame names it
  };

  virtual ~ProtocolLogin() = default;
  // Takes the next frame, without its length. Runs on the thread that checks passwords, and may block.
  virtual Step step(const Slice& frame) = 0;
};

class Protocol {
 public:
  struct Traits {
    ApiKind kind = ApiKind::kAdmin;  // selects the memory reserve and the quota
    // Pipelined requests of a connection start in order and overlap. Any other request runs alone.
    bool pipelined = false;
    const RequestMetrics* metrics = nullptr;  // never null
  };

  virtual ~Protocol() = default;
  // Returns null for a key that is not served, which closes the connection.
  virtual const Traits* traits(int16_t api_key) const = 0;
  // Returns a whole response frame, or an empty payload if the request has no response. An error closes the
  // connection.
  virtual async::Task<Response> serve(RequestHeader header, RequestContext context, Slice body) = 0;
  // Returning null closes the connection.
  virtual std::unique_ptr<ProtocolLogin> begin_login(const ConnectionInfo& connection) const = 0;
};

}  // namespace strom::rpc
