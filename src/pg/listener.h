// Listener: accepts the port's connections, bounds their number, and passes each CancelRequest to its
// session. Lives on: the port's loop.
#pragma once

#include <map>
#include <memory>
#include <unordered_map>

#include "async/net.h"
#include "async/scope.h"
#include "pg/login.h"
#include "rpc/activities.h"

namespace strom::pg {

class Session;

class Listener {
 public:
  // `port` outlives the listener.
  Listener(Port& port, std::unique_ptr<async::Listener> socket);

  void start() { scope_.spawn(accept_all()); }
  // Cancels the running statements, and ends all sessions.
  async::Task<void> stop();

 private:
  struct Entry {
    std::string secret;
    Session* session = nullptr;  // It is null until the session has started.
    bool is_terminated = false;
    async::StopSource* stop = nullptr;
  };

  async::Task<void> accept_all();
  void make_room_for_login();
  async::Task<void> serve(std::unique_ptr<async::Connection> connection);
  async::Task<Failure> admit(MessageStream& stream, SessionMemory& memory, Login& login);
  async::Task<Failure> run_session(MessageStream& stream, SessionMemory& memory, Login& login,
                                   std::shared_ptr<rpc::Activity> activity);
  void cancel(const CancelKey& key);
  void cancel_for_operator(int32_t process_id, bool end_session);

  Port& port_;
  std::unique_ptr<async::Listener> socket_;
  const size_t max_sessions_;
  const size_t max_pending_;
  // The connections without a session, by the client's address, with the oldest first.
  std::multimap<std::string, async::StopSource*> pending_;
  std::unordered_map<int32_t, Entry> sessions_;  // by process ID
  // A cancellation from another thread may arrive after the listener is gone.
  const std::shared_ptr<Listener*> self_ = std::make_shared<Listener*>(this);
  async::TaskScope scope_;
};

}  // namespace strom::pg
