// TlsHandshakes: the TLS handshakes in progress on one shard. Each has a deadline, and their number is
// bounded: at the limit the oldest is dropped, so that silent connections cannot keep clients out. Lives on:
// one shard.
#pragma once

#include <functional>
#include <list>
#include <memory>

#include "async/net.h"
#include "async/scope.h"
#include "base/log_gate.h"
#include "base/metrics.h"
#include "rpc/context.h"
#include "tls/stream.h"

namespace strom::rpc {

// The TLS settings of a listener. Immutable; any thread.
struct ListenerTls {
  std::shared_ptr<tls::Context> context;
  tls::AcceptOptions accept = {};
  async::Duration handshake_timeout = std::chrono::seconds(10);
  Counter handshakes = {};
  Counter failures = {};
};

// For AcceptOptions::plaintext_reply on a Fluss listener: an error response to the client's first request.
Slice tls_required_response(ByteView first_bytes);

class TlsHandshakes {
 public:
  static constexpr size_t kMaxPending = 1024;
  using Serve = std::function<void(std::unique_ptr<async::Connection>, ConnectionInfo)>;

  // `serve` gets each connection whose handshake has succeeded. Stopping `scope` ends the others.
  TlsHandshakes(async::TaskScope& scope, Serve serve) : scope_(scope), serve_(std::move(serve)) {}

  // `room`: how many more connections the shard may have.
  void start(std::unique_ptr<async::Connection> connection, ConnectionInfo info,
             std::shared_ptr<const ListenerTls> listener, size_t room);

 private:
  async::Task<void> run(std::unique_ptr<async::Connection> connection, ConnectionInfo info,
                        std::shared_ptr<const ListenerTls> listener);

  async::TaskScope& scope_;
  Serve serve_;
  std::list<async::StopSource*> pending_;  // oldest first
  LogGate failed_;
};

}  // namespace strom::rpc
