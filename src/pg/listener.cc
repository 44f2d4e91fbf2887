#include "pg/listener.h"

#include <algorithm>

#include "auth/acl.h"
#include "auth/crypto.h"
#include "base/logging.h"
#include "pg/cluster_queries.h"
#include "pg/session.h"

namespace strom::pg {

using async::Task;

// The port leaves most file descriptors to the server's logs and other listeners.
Listener::Listener(Port& port, std::unique_ptr<async::Listener> socket)
    : port_(port),
      socket_(std::move(socket)),
      max_sessions_(std::min(static_cast<size_t>(port.host.options.get(option::kPostgresMaxConnections)),
                             port.host.runtime.disk().max_handles() / 4)),
      max_pending_(std::min(static_cast<size_t>(port.host.options.get(option::kLoginMaxPending)),
                            port.host.runtime.disk().max_handles() / 8)),
      scope_(port.loop) {}

Task<void> Listener::stop() {
  scope_.request_stop();
  socket_->close();
  co_await scope_.stop();
}

Task<void> Listener::accept_all() {
  while (!scope_.stopping()) {
    auto accepted = co_await socket_->accept(scope_.loop());
    if (!accepted.ok()) {  // The process has most likely run out of file descriptors.
      co_await async::sleep_for(scope_.loop(), std::chrono::milliseconds(100), &scope_.stop_source());
      continue;
    }
    if (pending_.size() >= max_pending_) make_room_for_login();
    scope_.spawn(serve(std::move(*accepted)));
  }
}

// Silent clients must not lock out others, so the address with the most connections loses its oldest.
void Listener::make_room_for_login() {
  async::StopSource* victim = nullptr;
  size_t most = 0;
  for (auto next = pending_.begin(); next != pending_.end();) {
    async::StopSource* oldest = nullptr;
    size_t count = 0;
    for (const auto end = pending_.upper_bound(next->first); next != end; ++next) {
      if (!next->second->stop_requested() && count++ == 0) oldest = next->second;
    }
    if (count > most) victim = oldest;
    most = std::max(most, count);
  }
  if (victim != nullptr) victim->request_stop();
}

Task<void> Listener::serve(std::unique_ptr<async::Connection> connection) {
  const Options& options = port_.host.options;
  async::StopSource stop;
  async::StopCallback on_shutdown;
  on_shutdown.arm(
      &scope_.stop_source(), [](void* source) { static_cast<async::StopSource*>(source)->request_stop(); },
      &stop);
  SessionMemory memory(port_.memory);
  MessageStream stream(
      port_.loop, std::move(connection), stop, memory,
      {.message_bytes = static_cast<size_t>(options.get(option::kPostgresMaxMessageSize).bytes),
       .io_timeout = options.get(option::kPostgresIoTimeout)});
  Login login;
  const std::string host = auth::host_of(stream.peer());
  auto pending = pending_.emplace(host, &stop);
  Failure failure = co_await log_in(port_, stream, login);
  const bool logged_in = !failure && !login.cancel && !stop.stop_requested();
  if (login.cancel) cancel(*login.cancel);
  if (logged_in) {
    pending_.erase(pending);
    failure = co_await admit(stream, memory, login);
    pending = pending_.emplace(host, &stop);
  }
  if (scope_.stopping()) {
    failure = diagnostic(sqlstate::kShutdown, "terminating connection because the server is shutting down");
  } else if (stop.stop_requested() && !logged_in) {
    failure = diagnostic(sqlstate::kTooManyConnections, "more than {} connections are waiting to log in",
                         max_pending_);
  }
  if (failure && !stream.broken()) {
    if (!logged_in) port_.metrics.refused_connections.add();
    log_debug("pg", "connection closed with an error peer={} reason={:?}", stream.peer(), failure->message);
  }
  // A connection that lingers counts as pending, so that their number is bounded too.
  co_await stream.close(std::move(failure));
  pending_.erase(pending);
}

Task<Failure> Listener::admit(MessageStream& stream, SessionMemory& memory, Login& login) {
  SessionFacts& facts = login.facts;
  facts.version = port_.host.version;
  facts.max_connections = static_cast<int32_t>(max_sessions_);
  if (sessions_.size() >= max_sessions_) {
    port_.metrics.refused_connections.add();
    co_return diagnostic(sqlstate::kTooManyConnections,
                         "too many clients: the limit of {} sessions is reached; close one, or raise "
                         "strom.postgres.max-connections, up to a quarter of the file descriptor limit",
                         facts.max_connections);
  }
  const auto cancel = [&loop = port_.loop, self = std::weak_ptr(self_)](int32_t id, bool end_session) {
    loop.post([=] {
      if (const auto listener = self.lock()) (*listener)->cancel_for_operator(id, end_session);
    });
  };
  const std::shared_ptr<rpc::Activity> activity =
      port_.host.activities->add({.user = login.user ? login.user->principal_name : facts.user,
                                  .interface = "postgres",
                                  .database = facts.database,
                                  .client = stream.peer()},
                                 cancel);
  const int32_t process_id = facts.process_id = activity->id();
  sessions_[process_id] = {.secret = auth::random_bytes(sizeof(int32_t)), .stop = &stream.stop()};
  port_.metrics.sessions.add(1);
  Failure failure = co_await run_session(stream, memory, login, activity);
  if (sessions_.at(process_id).is_terminated)
    failure = diagnostic(sqlstate::kShutdown, "terminating connection at the request of a user");
  activity->unlist();
  port_.metrics.sessions.add(-1);
  sessions_.erase(process_id);
  co_return failure;
}

Task<Failure> Listener::run_session(MessageStream& stream, SessionMemory& memory, Login& login,
                                    std::shared_ptr<rpc::Activity> activity) {
  Failure failure = co_await choose_database(port_, stream, login);
  auto settings = std::make_shared<Settings>(std::make_shared<const SessionFacts>(login.facts));
  if (!failure) failure = settings->set_from_startup(std::exchange(login.settings, {}));
  if (failure) {
    port_.metrics.refused_connections.add();
    co_return failure;
  }
  const Options& options = port_.host.options;
  ClusterQueries queries(port_, login.user, activity);
  Session session({.stream = stream,
                   .memory = memory,
                   .queries = queries,
                   .metrics = port_.metrics,
                   .clock = port_.host.runtime.clock(),
                   .limits = {.statement_timeout = options.get(option::kPostgresStatementTimeout),
                              .idle_timeout = options.get(option::kPostgresIdleTimeout)},
                   .activity = activity.get()},
                  settings);
  Entry& entry = sessions_.at(login.facts.process_id);
  settings->report(stream.out(), nullptr);
  pgwire::write_backend_key(stream.out(), login.facts.process_id, entry.secret);
  entry.session = &session;
  failure = co_await session.run();
  entry.session = nullptr;
  if (stream.stalled() && !stream.stop().stop_requested())
    log_warn("pg", "connection closed, the client does not read peer={}", stream.peer());
  if (entry.is_terminated || ((failure || stream.stalled()) && !stream.stop().stop_requested()))
    port_.metrics.ended_sessions.add();
  co_return failure;
}

void Listener::cancel(const CancelKey& key) {
  const auto found = sessions_.find(key.process_id);
  if (found == sessions_.end() || found->second.session == nullptr) return;
  if (auth::equal_in_constant_time(found->second.secret, key.secret)) found->second.session->cancel();
}

void Listener::cancel_for_operator(int32_t process_id, bool end_session) {
  const auto found = sessions_.find(process_id);
  if (found == sessions_.end()) return;
  Entry& entry = found->second;
  if (end_session) {
    entry.is_terminated = true;
    entry.stop->request_stop();
  } else if (entry.session != nullptr) {
    entry.session->cancel_all();
  }
}

}  // namespace strom::pg
