#include "rpc/channel_pool.h"

namespace strom::rpc {

using async::Deadline;
using async::Task;
using async::WaitResult;

namespace {

// After a rejected login, callers get that error for this long, so that they do not use up the server's limit
// of failed logins.
constexpr async::Duration kRejectedLoginPause = std::chrono::seconds(2);

// Until the last call on it has ended; whoever still holds it gets kNetwork.
Task<void> close_channel(SharedChannel channel) { co_await channel->close(); }

}  // namespace

Task<Result<SharedChannel>> ChannelPool::get(async::Address address, Deadline deadline) {
  Entry& entry = entries_[address];  // stays where it is: entries are never removed
  uint64_t seen = entry.attempts;
  while (true) {
    if (entry.channel != nullptr && entry.channel->connected()) co_return entry.channel;
    if (!entry.connecting) {
      if (entry.failure && (entry.attempts > seen || loop_.now() < entry.next_attempt))
        co_return *entry.failure;
      seen = entry.attempts;
      if (!scope_.spawn(connect(address))) {
        co_return make_error(ErrorCode::kNetwork, "the process is shutting down");
      }
      if (!entry.connecting) continue;
    }
    const WaitResult waited = co_await changed_.wait(deadline);
    if (waited == WaitResult::kTimeout) {
      co_return make_error(ErrorCode::kNetwork, "timed out connecting to {}", address.to_string());
    }
    if (waited == WaitResult::kStopped) {
      co_return make_error(ErrorCode::kNetwork, "the caller is shutting down");
    }
  }
}

Task<void> ChannelPool::connect(async::Address address) {
  Entry& entry = entries_[address];
  entry.connecting = true;
  if (entry.channel != nullptr) scope_.spawn(close_channel(std::exchange(entry.channel, nullptr)));
  auto made = co_await TcpChannel::connect(network_, loop_, address, options_.channel,
                                           scope_.deadline_after(options_.connect_timeout));
  entry.failure.reset();
  if (made.ok()) {
    entry.channel = std::move(*made);
  } else {
    entry.failure = std::move(made).error();
    if (entry.failure->code == ErrorCode::kAuthenticate)
      entry.next_attempt = loop_.now() + kRejectedLoginPause;
  }
  entry.connecting = false;
  ++entry.attempts;
  changed_.notify_all();
}

Task<void> ChannelPool::close() {
  co_await scope_.stop();
  for (auto& [address, entry] : entries_) {
    if (entry.channel != nullptr) co_await std::exchange(entry.channel, nullptr)->close();
  }
}

}  // namespace strom::rpc
