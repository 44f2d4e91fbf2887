// Session: the protocol connections of one HTTP request. The API is an ordinary client of its own server and
// of the cluster, so the dispatcher and its permission rules see every request
// (docs/decisions/0025-http-api.md). Lives on: the HTTP loop.
#pragma once

#include <map>
#include <memory>

#include "client/call.h"
#include "client/connection.h"
#include "http/message.h"
#include "serve/host.h"

namespace strom::http {

// For the internal listener: the server's own login, reduced to the rights of the request's user.
rpc::ClientSecurity login_of(const serve::Host& host, const Request& request);

class LocalRuntime;

class Session {
 public:
  // It is short, so that a hung server leaves time to try another one.
  static constexpr async::Duration kAttemptTimeout = std::chrono::seconds(2);

  // Connects on first use. `host` outlives the session.
  Session(const serve::Host& host, async::EventLoop& loop, rpc::ClientSecurity login,
          async::Duration attempt_timeout = kAttemptTimeout);
  // After close().
  ~Session();
  async::Task<void> close();

  async::EventLoop& loop() const { return loop_; }

  // One attempt, to this process. Include the generated header of the messages.
  template <rpc::ApiKey kKey>
  async::Task<Result<client::ResponseOf<kKey>>> call(client::RequestOf<kKey> request,
                                                     async::Deadline deadline) {
    const rpc::SharedChannel own = STROM_CO_TRY(co_await channel(own_, deadline));
    co_return co_await rpc::call<kKey>(*own, std::move(request), deadline);
  }

  async::Task<Result<rpc::SharedChannel>> channel(async::Address address, async::Deadline deadline) {
    return channels_.get(std::move(address), deadline);
  }
  // The live ones, as this process knows them.
  async::Task<Result<std::map<model::ServerId, async::Address>>> tablet_servers(async::Deadline deadline);

  // For the C++ client, which routes and retries. Not for concurrent calls.
  async::Task<Result<client::Connection*>> connection(async::Deadline deadline);

 private:
  async::EventLoop& loop_;
  const std::string version_;
  const rpc::ClientSecurity login_;
  const async::Duration attempt_timeout_;
  const async::Address own_;  // as advertised
  std::unique_ptr<LocalRuntime> runtime_;
  rpc::ChannelPool channels_;
  std::unique_ptr<client::Connection> connection_;
};

}  // namespace strom::http
