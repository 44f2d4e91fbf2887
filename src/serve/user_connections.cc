#include "serve/user_connections.h"

#include <algorithm>

#include "auth/acl.h"

namespace strom::serve {

using async::Deadline;
using async::Task;

struct UserConnections::Entry {
  explicit Entry(async::EventLoop& loop) : connected(loop) {}

  bool is_idle() const { return user != nullptr && user.use_count() == 1; }

  UserLease user;  // It is null while the first caller connects.
  async::Instant used{0};
  async::WaitList connected;
};

UserConnections::UserConnections(async::EventLoop& loop, UserConnectionOptions options)
    : options_(std::move(options)), scope_(loop) {}

UserConnections::~UserConnections() = default;

Task<Result<UserLease>> UserConnections::get(ClientIdentity identity, Deadline deadline) {
  async::EventLoop& loop = scope_.loop();
  if (!identity.host.empty()) identity.host = auth::host_of(identity.host);
  for (auto found = entries_.find(identity); found != entries_.end(); found = entries_.find(identity)) {
    const std::shared_ptr<Entry> entry = found->second;
    if (entry->user == nullptr) {
      if (co_await entry->connected.wait(deadline) == async::WaitResult::kReady) continue;
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out connecting to the cluster");
    }
    entry->used = loop.now();
    co_return entry->user;
  }
  if (scope_.stopping()) co_return make_error(ErrorCode::kNetwork, "the process is shutting down");
  if (entries_.size() >= options_.max_connections && !evict_one()) {
    co_return make_error(
        ErrorCode::kTooManyScanners,
        "the limit of {} users and client hosts with running requests is reached; retry later",
        options_.max_connections);
  }
  const auto entry = std::make_shared<Entry>(loop);
  entries_.emplace(identity, entry);
  Result<UserLease> user = co_await connect(identity, deadline);
  entry->connected.notify_all();
  if (!user.ok()) {
    entries_.erase(identity);
    co_return user;
  }
  entry->user = *user;
  entry->used = loop.now();
  if (!std::exchange(expiring_, true)) scope_.spawn(expire());
  co_return user;
}

Task<Result<UserLease>> UserConnections::connect(ClientIdentity identity, Deadline deadline) {
  LocalServer local = options_.local_server ? options_.local_server(identity) : LocalServer{};
  client::ConnectionOptions options = options_.connection;
  if (!identity.user.empty()) {
    options.security.act_as = std::move(identity.user);
    options.security.act_as_address = std::move(identity.host);
  }
  auto connection = STROM_CO_TRY(
      co_await client::Connection::open(*options_.runtime, scope_.loop(), std::move(options), deadline));
  co_return std::make_shared<UserConnection>(options_, std::move(connection), std::move(local));
}

bool UserConnections::evict_one() {
  auto oldest = entries_.end();
  for (auto one = entries_.begin(); one != entries_.end(); ++one) {
    if (one->second->is_idle() && (oldest == entries_.end() || one->second->used < oldest->second->used))
      oldest = one;
  }
  if (oldest == entries_.end()) return false;
  scope_.spawn(close_user(std::move(oldest->second->user)));
  entries_.erase(oldest);
  return true;
}

Task<void> UserConnections::close_user(UserLease user) { co_await user->close(); }

// It runs only while there are connections, so an unused listener has no timer.
Task<void> UserConnections::expire() {
  async::EventLoop& loop = scope_.loop();
  while (!scope_.stopping() && !entries_.empty()) {
    co_await async::sleep_for(loop, options_.idle_timeout / 8, &scope_.stop_source());
    if (scope_.stopping()) break;
    for (auto one = entries_.begin(); one != entries_.end();) {
      Entry& entry = *one->second;
      if (!entry.is_idle() || loop.now() < entry.used + options_.idle_timeout) {
        ++one;
        continue;
      }
      scope_.spawn(close_user(std::move(entry.user)));
      one = entries_.erase(one);
    }
  }
  expiring_ = false;
}

Task<void> UserConnections::close() {
  co_await scope_.stop();
  const auto entries = std::exchange(entries_, {});
  for (const auto& [identity, entry] : entries) {
    STROM_CHECK(entry->is_idle(), "a user's connection is in use at shutdown");
    co_await entry->user->close();
  }
}

}  // namespace strom::serve
