// Session: a connection to a cluster for one run of a command. The command's thread asks and waits; the
// client's tasks run on a loop of their own.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "client/admin.h"

namespace strom::admin {

class Session {
 public:
  static Result<std::unique_ptr<Session>> open(client::ConnectionOptions options, Millis timeout);
  // Uses the connection of a running program, which outlives the session and stays open. The calling thread
  // is no event loop. `stop` belongs to the connection's loop, and ends every wait.
  Session(client::Connection& connection, Millis timeout, async::StopSource* stop);
  ~Session();

  client::Connection& connection() { return *connection_; }
  async::Runtime& runtime() { return *runtime_; }
  Millis timeout() const { return timeout_; }
  // On the loop: one more, to the same servers. Must be closed before the session goes away.
  async::Task<Result<std::unique_ptr<client::Connection>>> connect(async::Deadline deadline) {
    return client::Connection::open(*runtime_, loop(), connection_->options(), deadline);
  }
  // On the loop: until when the servers may take for what is asked at this moment.
  async::Deadline deadline() { return async::Deadline::after(loop(), timeout_, stop_); }

  // Runs the task that `make(deadline)` makes on the loop, and waits for its value.
  template <class F>
  auto run(F make) {
    return async::run_blocking(loop(), [&] { return make(deadline()); });
  }
  // Runs `make(admin, arguments..., deadline)` likewise. `make` may be a member function of Admin.
  template <class F, class... Arguments>
  auto ask(F make, const Arguments&... arguments) {
    return run([&](async::Deadline deadline) { return std::invoke(make, *admin_, arguments..., deadline); });
  }

 private:
  explicit Session(Millis timeout);
  async::EventLoop& loop() { return *loop_; }

  Millis timeout_;
  std::optional<async::SystemRuntime> own_runtime_;
  std::unique_ptr<client::Connection> own_connection_;
  async::Runtime* runtime_ = nullptr;
  async::EventLoop* loop_ = nullptr;
  client::Connection* connection_ = nullptr;
  async::StopSource* stop_ = nullptr;
  std::optional<client::Admin> admin_;
};

Result<model::TableInfo> table_of(Session& session, const model::TablePath& path);

}  // namespace strom::admin
