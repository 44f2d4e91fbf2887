// ConnectionHost: the connections of one shard. Acceptor: takes connections from a listener and gives them to
// the shards' hosts in turn.
//   stop order: acceptors, then hosts (a connection on its way to a host arrives before its stop, or is
//   closed by it), then listeners' loops.
// Upstream counterpart: NettyServer.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <unordered_set>
#include <vector>

#include "rpc/connection.h"
#include "rpc/tls_handshakes.h"

namespace strom::async {
class Worker;
}  // namespace strom::async

namespace strom::rpc {

class Logins;
struct LoginLimits;

// Lives on: one shard.
class ConnectionHost {
 public:
  // `dispatcher` outlives the host. `shard` makes connection ids unique in the process.
  ConnectionHost(async::EventLoop& loop, size_t shard, const Dispatcher& dispatcher, const Limits& limits,
                 RpcMetrics metrics);

  // All hosts of the server, by shard, which outlive the connections: these may go from one to another.
  // Before the first connection.
  void know(std::vector<ConnectionHost*> hosts) { hosts_ = std::move(hosts); }

  // Sets what listeners with `other_protocol` speak. Before the first connection; it outlives them all.
  void speak(Protocol& protocol) { shared_.protocol = &protocol; }

  // From here on, connections log in as their listener requires, and quotas apply. Before the first
  // connection. `access` and `worker` outlive the connections.
  void protect(auth::AccessControl& access, async::Worker* worker, const LoginLimits& limits);
  // Soon closes the connections of users that no longer exist. Any thread, until the host has stopped.
  void close_removed_users();
  // Closes the chosen connections without waiting for their requests.
  void close_if(const std::function<bool(const ServerConnection&)>& is_chosen);

  // Serves the connection until it ends. Closes it at once when there are too many, or when stopping.
  // `info` needs no id: it gets one.
  void serve(std::unique_ptr<async::Connection> connection, ConnectionInfo info);
  // The same after a TLS handshake.
  void serve_tls(std::unique_ptr<async::Connection> connection, ConnectionInfo info,
                 std::shared_ptr<const ListenerTls> listener);

  // Ends all connections and waits for them.
  async::Task<void> stop() { return scope_.stop(); }

  async::EventLoop& loop() const { return scope_.loop(); }
  // Open, or on their way to this shard. Any thread.
  size_t connections() const { return connections_; }
  // Leaves out the connections that are logging in or moving between shards.
  std::vector<ConnectionInfo> list_connections() const;

 private:
  // Any thread.
  bool take_place();
  bool take_place_on(size_t shard) { return shard < hosts_.size() && hosts_[shard]->take_place(); }
  async::Task<void> log_in(std::unique_ptr<async::Connection> connection, ConnectionInfo info);
  bool is_removed(const ConnectionInfo& info) const;
  void go_on(MovingConnection connection);
  async::Task<void> run(std::unique_ptr<ServerConnection> connection);
  void memory_is_scarce();
  async::Task<void> make_way();

  ConnectionShared shared_;
  async::TaskScope scope_;
  TlsHandshakes handshakes_{scope_, std::bind_front(&ConnectionHost::serve, this)};
  int64_t next_id_;
  std::vector<ConnectionHost*> hosts_;
  std::atomic<size_t> connections_ = 0;
  std::unordered_set<ServerConnection*> open_;
  bool making_way_ = false;
  std::shared_ptr<Logins> logins_;  // null unless protected
};

// Lives on: the listener's loop.
class Acceptor {
 public:
  struct Options {
    std::string listener_name;
    bool internal = false;  // connections of this listener are other servers
    std::shared_ptr<const ListenerTls> tls = nullptr;
    bool other_protocol = false;  // see ConnectionHost::speak()
  };
  // `hosts` outlive the acceptor.
  Acceptor(async::EventLoop& loop, std::unique_ptr<async::Listener> listener,
           std::vector<ConnectionHost*> hosts, Options options);

  void start();
  // Closes the listener and waits until nothing more is accepted.
  async::Task<void> stop();
  async::Address local() const { return listener_->local(); }

 private:
  async::Task<void> accept_all();

  std::unique_ptr<async::Listener> listener_;
  std::vector<ConnectionHost*> hosts_;
  Options options_;
  async::TaskScope scope_;
};

}  // namespace strom::rpc
