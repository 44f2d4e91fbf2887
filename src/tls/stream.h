// TLS over any async::Connection, as another async::Connection. It knows nothing of the protocol above it.
// Like the connection below it, the result allows one read and one write at a time, survives a read that
// times out, and can move to another loop. Closing sends no close_notify: the protocol above must delimit its
// messages. Lives on: the connection's loop.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "async/net.h"
#include "tls/context.h"

namespace strom::tls {

struct AcceptOptions {
  bool require_certificate = false;
  // What to send to a client whose first bytes are not TLS, so that it learns the reason in its own protocol.
  std::function<Slice(ByteView first_bytes)> plaintext_reply = nullptr;
};

struct Accepted {
  // Null if the peer sent nothing before it closed or timed out, as a health check does.
  std::unique_ptr<async::Connection> connection;
  std::string certificate_name;  // of the verified client certificate, if one is required
};

// The two sides of the handshake. Both close `connection` on failure. kAuthenticate means that a retry cannot
// help: a rejected certificate, or a peer without TLS. Other errors are kNetwork. With TLS 1.3 a client
// learns only from its first read that its certificate was rejected.
async::Task<Result<Accepted>> accept(std::unique_ptr<async::Connection> connection,
                                     std::shared_ptr<Context> context, async::Deadline deadline,
                                     AcceptOptions options = {});
// The server's certificate must be valid for `host`, a name or an IP address.
async::Task<Result<std::unique_ptr<async::Connection>>> connect(std::unique_ptr<async::Connection> connection,
                                                                std::shared_ptr<Context> context,
                                                                std::string host, async::Deadline deadline);

}  // namespace strom::tls
