#include "admin/session.h"

namespace strom::admin {

Session::Session(Millis timeout)
    : timeout_(timeout),
      own_runtime_(std::in_place, async::SystemRuntime::Config{.shards = 1, .pool_threads = 1}),
      runtime_(&*own_runtime_),
      loop_(&own_runtime_->loop(0)) {}

Session::Session(client::Connection& connection, Millis timeout, async::StopSource* stop)
    : timeout_(timeout),
      runtime_(&connection.runtime()),
      loop_(&connection.loop()),
      connection_(&connection),
      stop_(stop),
      admin_(std::in_place, connection) {}

Result<std::unique_ptr<Session>> Session::open(client::ConnectionOptions options, Millis timeout) {
  // A server gives up before the request does, so its reason arrives within the timeout.
  options.request_timeout =
      std::min<async::Duration>(options.request_timeout, std::max(timeout, Millis(1000)));
  std::unique_ptr<Session> session(new Session(timeout));
  session->own_connection_ = STROM_TRY(session->run([&](async::Deadline deadline) {
    return client::Connection::open(*session->runtime_, session->loop(), std::move(options), deadline);
  }));
  session->connection_ = session->own_connection_.get();
  session->admin_.emplace(*session->connection_);
  return session;
}

Session::~Session() {
  if (own_connection_ != nullptr) async::run_blocking(loop(), [&] { return connection_->close(); });
}

Result<model::TableInfo> table_of(Session& session, const model::TablePath& path) {
  return session.ask(&client::Admin::table, path);
}

}  // namespace strom::admin
