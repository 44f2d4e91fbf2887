#include "rpc/connection_host.h"

#include "base/logging.h"
#include "rpc/login.h"

namespace strom::rpc {

using async::Task;

namespace {

// So many connections more than the average may a shard have because they came for its data: a few readers
// find a place beside it, but a bucket that all read does not draw all of them to one thread.
constexpr size_t kMoreThanOthers = 2;

}  // namespace

ConnectionHost::ConnectionHost(async::EventLoop& loop, size_t shard, const Dispatcher& dispatcher,
                               const Limits& limits, RpcMetrics metrics)
    : shared_(
          loop, shard, dispatcher, limits, std::move(metrics), [this] { memory_is_scarce(); },
          [this](size_t other) { return take_place_on(other); }),
      scope_(loop),
      next_id_(static_cast<int64_t>(shard) << 40) {}

void ConnectionHost::serve(std::unique_ptr<async::Connection> connection, ConnectionInfo info) {
  if (scope_.stopping()) return connection->close();
  if (connections() >= shared_.limits.max_connections) {
    if (shared_.refused.open(loop().now().ns)) {
      log_warn(
          "rpc",
          "connection refused peer={} suppressed={} error=\"reached the limit of {} connections per shard\"",
          info.peer, shared_.refused.held_back(), connections());
    }
    return connection->close();
  }
  info.id = ConnectionId(++next_id_);
  info.opened = loop().now();
  ++connections_;
  if (logins_ != nullptr) {
    scope_.spawn(log_in(std::move(connection), std::move(info)));
    return;
  }
  go_on({std::move(connection), std::make_shared<const ConnectionInfo>(std::move(info))});
}

void ConnectionHost::protect(auth::AccessControl& access, async::Worker* worker, const LoginLimits& limits) {
  shared_.access = &access;
  logins_ = std::make_shared<Logins>(loop(), shared_.dispatcher, access, worker, limits);
}

Task<void> ConnectionHost::log_in(std::unique_ptr<async::Connection> connection, ConnectionInfo info) {
  const Protocol* protocol = info.other_protocol ? shared_.protocol : nullptr;
  auto admitted =
      co_await logins_->admit(std::move(connection), std::move(info), scope_.stop_source(), protocol);
  if (admitted) {
    go_on(*std::move(admitted));
  } else {
    --connections_;
  }
}

bool ConnectionHost::is_removed(const ConnectionInfo& info) const {
  return shared_.access != nullptr && !shared_.access->is_current(info.session);
}

void ConnectionHost::close_if(const std::function<bool(const ServerConnection&)>& is_chosen) {
  std::map<ConnectionId, ServerConnection*> chosen;  // The simulator needs a fixed order.
  for (ServerConnection* connection : open_) {
    if (is_chosen(*connection)) chosen.emplace(connection->info().id, connection);
  }
  for (const auto& [id, connection] : chosen) connection->close();
}

// A connection that is logging in or moving between shards is checked in go_on().
void ConnectionHost::close_removed_users() {
  loop().post([this] {
    for (ServerConnection* connection : std::vector(open_.begin(), open_.end())) {
      if (!open_.contains(connection) || !is_removed(connection->info())) continue;
      shared_.access->audit("connection closed", connection->info().session,
                            {{"reason", "the user was removed"}});
      connection->close();
    }
  });
}

void ConnectionHost::serve_tls(std::unique_ptr<async::Connection> connection, ConnectionInfo info,
                               std::shared_ptr<const ListenerTls> listener) {
  const size_t room =
      shared_.limits.max_connections - std::min(connections(), shared_.limits.max_connections);
  handshakes_.start(std::move(connection), std::move(info), std::move(listener), room);
}

std::vector<ConnectionInfo> ConnectionHost::list_connections() const {
  std::vector<ConnectionInfo> list;
  list.reserve(open_.size());
  for (const ServerConnection* connection : open_) list.push_back(connection->info());
  return list;
}

bool ConnectionHost::take_place() {
  size_t all = 0;
  for (const ConnectionHost* host : hosts_) all += host->connections();
  const size_t most = std::min(all / hosts_.size() + kMoreThanOthers, shared_.limits.max_connections);
  size_t now = connections_;
  while (now < most) {
    if (connections_.compare_exchange_weak(now, now + 1)) return true;
  }
  return false;
}

void ConnectionHost::go_on(MovingConnection connection) {
  if (scope_.stopping() || is_removed(*connection.info)) {
    --connections_;
    return connection.connection->close();
  }
  scope_.spawn(run(std::make_unique<ServerConnection>(shared_, std::move(connection))));
}

Task<void> ConnectionHost::run(std::unique_ptr<ServerConnection> connection) {
  shared_.metrics.connections.add(1);
  open_.insert(connection.get());
  co_await connection->serve(scope_.stop_source());
  open_.erase(connection.get());
  shared_.metrics.connections.add(-1);
  --connections_;
  if (!connection->leaves_for()) co_return;
  shared_.metrics.moves.add();
  ConnectionHost* next = hosts_[*connection->leaves_for()];
  next->loop().post(
      [next, moving = connection->move_to(next->loop())]() mutable { next->go_on(std::move(moving)); });
}

void ConnectionHost::memory_is_scarce() {
  if (making_way_) return;
  making_way_ = true;
  if (!scope_.spawn(make_way())) making_way_ = false;
}

// As long as requests wait for memory, clients that keep some without a use lose it.
Task<void> ConnectionHost::make_way() {
  constexpr async::Duration kLook = std::chrono::milliseconds(250);
  while (shared_.memory_is_scarce() &&
         co_await async::sleep_for(scope_.loop(), kLook, &scope_.stop_source()) !=
             async::WaitResult::kStopped) {
    for (ServerConnection* connection : open_) connection->make_way();
  }
  making_way_ = false;
}

Acceptor::Acceptor(async::EventLoop& loop, std::unique_ptr<async::Listener> listener,
                   std::vector<ConnectionHost*> hosts, Options options)
    : listener_(std::move(listener)), hosts_(std::move(hosts)), options_(std::move(options)), scope_(loop) {}

void Acceptor::start() { scope_.spawn(accept_all()); }

Task<void> Acceptor::stop() {
  scope_.request_stop();
  listener_->close();
  co_await scope_.stop();
}

Task<void> Acceptor::accept_all() {
  LogGate gate;
  for (size_t turn = 0; !scope_.stopping(); ++turn) {
    ConnectionHost* host = hosts_[turn % hosts_.size()];
    auto accepted = co_await listener_->accept(host->loop());
    if (scope_.stopping()) co_return;
    if (!accepted.ok()) {
      // Out of file handles, most likely: what is open goes on, and some of it will end.
      if (gate.open(scope_.loop().now().ns)) {
        log_warn("rpc", "failed to accept a connection listener={} suppressed={} error=\"{}\"",
                 options_.listener_name, gate.held_back(), accepted.error().message);
      }
      co_await async::sleep_for(scope_.loop(), std::chrono::milliseconds(100), &scope_.stop_source());
      continue;
    }
    ConnectionInfo info{.id = {},
                        .peer = (*accepted)->peer(),
                        .listener = options_.listener_name,
                        .session = {.internal = options_.internal},
                        .other_protocol = options_.other_protocol};
    host->loop().post(
        [host, connection = std::move(*accepted), info = std::move(info), listener = options_.tls]() mutable {
          if (listener == nullptr) return host->serve(std::move(connection), std::move(info));
          host->serve_tls(std::move(connection), std::move(info), std::move(listener));
        });
  }
}

}  // namespace strom::rpc
