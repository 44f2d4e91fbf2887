// ChannelPool: one connection per server address, made when it is first asked for and anew after it broke.
// Lives on: one loop. Upstream counterpart: netty/client/NettyClient.
#pragma once

#include <map>
#include <memory>

#include "async/net.h"
#include "async/scope.h"
#include "rpc/tcp_channel.h"

namespace strom::rpc {

// Keeps the channel while a call uses it; afterwards the pool has it.
using SharedChannel = std::shared_ptr<TcpChannel>;

class ChannelPool {
 public:
  struct Options {
    TcpChannel::Options channel;
    async::Duration connect_timeout = std::chrono::seconds(15);
  };
  ChannelPool(async::Network& network, async::EventLoop& loop, Options options)
      : network_(network), loop_(loop), options_(std::move(options)), scope_(loop), changed_(loop) {}

  // Callers that want the same server wait for one attempt to connect. kNetwork names the address and the
  // reason.
  async::Task<Result<SharedChannel>> get(async::Address address, async::Deadline deadline);

  // The current connection, or nullptr. Never connects.
  SharedChannel find(const async::Address& address) const {
    const auto found = entries_.find(address);
    return found == entries_.end() ? nullptr : found->second.channel;
  }

  // Ends all connections. No other call afterwards.
  async::Task<void> close();

 private:
  struct Entry {
    SharedChannel channel;
    bool connecting = false;
    std::optional<Error> failure;  // of the last attempt, for those who waited for it
    uint64_t attempts = 0;
    async::Instant next_attempt = {};  // later than now only after a rejected login
  };
  async::Task<void> connect(async::Address address);

  async::Network& network_;
  async::EventLoop& loop_;
  Options options_;
  async::TaskScope scope_;
  async::WaitList changed_;  // an attempt to connect has ended
  std::map<async::Address, Entry> entries_;
};

}  // namespace strom::rpc
