// Listener: accepts the port's connections, bounds their number, and passes each CancelRequest to its
// session. Lives on: the port's loop.
#pragma once

#include <list>
#include <memory>
#include <unordered_map>

#include "async/net.h"
#include "async/scope.h"
#include "pg/login.h"

namespace strom::pg {

class Session;

class Listener {
 public:
  // Of the connections that have not logged in. A further one replaces the oldest.
  static constexpr size_t kMaxPendingLogins = 1024;

  // `port` outlives the listener.
  Listener(Port& port, std::unique_ptr<async::Listener> socket)
      : port_(port), socket_(std::move(socket)), scope_(port.loop) {}

  void start() { scope_.spawn(accept_all()); }
  // Cancels the running statements, and ends all sessions.
  async::Task<void> stop();

 private:
  struct Entry {
    std::string secret;
    Session* session = nullptr;  // It is null until the session has started.
  };

  async::Task<void> accept_all();
  async::Task<void> serve(std::unique_ptr<async::Connection> connection);
  async::Task<Failure> admit(MessageStream& stream, SessionMemory& memory, Login& login);
  async::Task<Failure> run_session(MessageStream& stream, SessionMemory& memory, Login& login);
  void cancel(const CancelKey& key);

  Port& port_;
  std::unique_ptr<async::Listener> socket_;
  std::list<async::StopSource*> pending_;        // the oldest first
  std::unordered_map<int32_t, Entry> sessions_;  // by process ID
  async::TaskScope scope_;
};

}  // namespace strom::pg
