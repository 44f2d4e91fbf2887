// Logins: the connections of one shard that have not authenticated yet. On a SASL listener, a connection is
// served here until its login succeeds: only the handshake, one request at a time, in small frames, within a
// deadline, and outside the shard's request memory. Lives on: one shard. Format: docs/formats/rpc.md.
// Upstream counterpart: the AUTHENTICATING state of NettyServerHandler.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>

#include "async/worker.h"
#include "auth/access_control.h"
#include "rpc/connection.h"

namespace strom::rpc {

inline constexpr size_t kMaxLoginFrame = 8 * 1024;
inline constexpr size_t kMaxLoginRequests = 32;

struct LoginLimits {
  async::Duration timeout = std::chrono::seconds(10);
  size_t max_pending = 1024;  // of one shard
};

class Logins {
 public:
  // All references outlive it. Passwords are checked on `worker`, which may be null without a SASL listener.
  Logins(async::EventLoop& loop, const Dispatcher& dispatcher, auth::AccessControl& access,
         async::Worker* worker, LoginLimits limits)
      : loop_(loop), dispatcher_(dispatcher), access_(access), worker_(worker), limits_(limits) {}

  // The connection with its session, or nothing after it was closed. `other` is null for Fluss's protocol.
  async::Task<std::optional<MovingConnection>> admit(std::unique_ptr<async::Connection> connection,
                                                     ConnectionInfo info, async::StopSource& stop,
                                                     const Protocol* other = nullptr);

 private:
  class Exchange;

  bool log_in_by_certificate(ConnectionInfo& info);
  async::Task<std::optional<Buffer>> log_in_by_sasl(async::Connection& connection, ConnectionInfo& info,
                                                    async::StopSource& stop, const Protocol* other);
  void evict_one();
  void forget(Exchange& exchange, const std::string& host);

  async::EventLoop& loop_;
  const Dispatcher& dispatcher_;
  auth::AccessControl& access_;
  async::Worker* worker_;
  LoginLimits limits_;
  std::map<std::string, std::list<Exchange*>> by_host_;  // oldest first
  size_t pending_ = 0;
};

}  // namespace strom::rpc
