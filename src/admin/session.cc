#include "admin/session.h"

namespace strom::admin {

Result<std::unique_ptr<Session>> Session::open(client::ConnectionOptions options, Millis timeout) {
  // A server gives up before the request does, so its reason arrives within the timeout.
  options.request_timeout =
      std::min<async::Duration>(options.request_timeout, std::max(timeout, Millis(1000)));
  std::unique_ptr<Session> session(new Session(timeout));
  session->connection_ = STROM_TRY(session->run([&](async::Deadline deadline) {
    return client::Connection::open(session->runtime_, session->loop(), std::move(options), deadline);
  }));
  session->admin_.emplace(*session->connection_);
  return session;
}

Session::~Session() {
  if (connection_ != nullptr) async::run_blocking(loop(), [&] { return connection_->close(); });
}

Result<model::TableInfo> table_of(Session& session, const model::TablePath& path) {
  return session.ask(&client::Admin::table, path);
}

}  // namespace strom::admin
