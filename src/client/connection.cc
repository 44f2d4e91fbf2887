#include "client/connection.h"

#include "client/attempt_failures.h"
#include "rpc/typed.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

ChannelPool::Options pool_options(const ConnectionOptions& options) {
  ChannelPool::Options pool{
      .channel = {.software_version = options.software_version, .security = options.security},
      .connect_timeout = options.connect_timeout};
  if (options.pin_cluster && options.security.cluster_id.empty()) {
    pool.channel.check_identity = [pinned = std::make_shared<std::string>()](const rpc::PeerIdentity& peer) {
      if (pinned->empty()) *pinned = peer.cluster_id;
      return pinned->empty() ? Status() : rpc::check_cluster(peer, *pinned);
    };
  }
  return pool;
}

std::string list(const std::vector<async::Address>& servers) {
  std::string text;
  for (const async::Address& server : servers) text += (text.empty() ? "" : ", ") + server.to_string();
  return text;
}

// Whether the request may have been executed although there was an error: the answer is missing.
bool outcome_unknown(ErrorCode code) {
  return code == ErrorCode::kNetwork || code == ErrorCode::kRequestTimeOut;
}

}  // namespace

Connection::Connection(async::Runtime& runtime, async::EventLoop& loop, ConnectionOptions options)
    : runtime_(runtime),
      loop_(loop),
      options_(std::move(options)),
      channels_(runtime.network(), loop, pool_options(options_)),
      metadata_(channels_, loop, options_.servers) {}

Task<Result<std::unique_ptr<Connection>>> Connection::open(async::Runtime& runtime, async::EventLoop& loop,
                                                           ConnectionOptions options, Deadline deadline) {
  STROM_CHECK(!options.servers.empty(), "a client needs the address of a server");
  STROM_CO_TRY(rpc::load_tls(options.security));
  std::unique_ptr<Connection> connection(new Connection(runtime, loop, std::move(options)));
  const Status reached = co_await connection->metadata_.refresh(connection->attempt(deadline));
  if (reached.ok()) co_return std::move(connection);
  co_await connection->close();
  co_return in_context(reached.error(), "failed to connect to any server at {}",
                       list(connection->options_.servers));
}

Task<void> Connection::close() {
  co_await metadata_.close();
  co_await channels_.close();
}

Task<bool> Connection::pause(async::Duration duration, Deadline deadline) {
  const async::Instant until = loop_.now() + duration;
  if (until >= deadline.at) co_return false;
  co_return co_await async::sleep_until(loop_, Deadline{until, deadline.stop}) == async::WaitResult::kTimeout;
}

Task<Result<Slice>> Connection::ask_any(rpc::ApiKey key, rpc::Payload body, Deadline deadline) {
  return ask(false, key, std::move(body), Repeat::kAlways, deadline);
}

Task<Result<Slice>> Connection::ask_coordinator(rpc::ApiKey key, rpc::Payload body, Repeat repeat,
                                                Deadline deadline) {
  return ask(true, key, std::move(body), repeat, deadline);
}

Task<Result<std::shared_ptr<const Placement>>> Connection::placement(model::PhysicalTablePath path,
                                                                     model::TableId table,
                                                                     Deadline deadline) {
  Backoff backoff(options_.retry);
  AttemptFailures failures(loop_, deadline);
  while (true) {
    auto found = co_await metadata_.placement(path, table, attempt(deadline));
    if (found.ok() || !may_pass(found.code())) co_return found;
    const Error failure = failures.note(std::move(found).error());
    if (!co_await pause(pause_after(failure.code, backoff, random()), deadline)) co_return failure;
  }
}

Task<Result<Slice>> Connection::ask(bool coordinator, rpc::ApiKey key, rpc::Payload body, Repeat repeat,
                                    Deadline deadline) {
  Backoff backoff(options_.retry);
  AttemptFailures failures(loop_, deadline);
  while (true) {
    auto channel =
        co_await (coordinator ? metadata_.coordinator(deadline) : metadata_.any_tablet_server(deadline));
    Error failure;
    bool sent = false;
    if (channel.ok()) {
      auto version = (*channel)->highest_version(key);
      if (!version.ok()) co_return std::move(version).error();
      auto answer = co_await (*channel)->call(key, *version, body, attempt(deadline));
      if (answer.ok()) co_return std::move(answer).value();
      failure = std::move(answer).error();
      sent = outcome_unknown(failure.code);
      // The name may have led to a standby coordinator. A new connection resolves it again.
      if (failure.code == ErrorCode::kNotCoordinatorLeader && !(*channel)->has_open_requests())
        (*channel)->fail(Error{ErrorCode::kNetwork, failure.message});
    } else {
      failure = std::move(channel).error();
    }
    failure = failures.note(std::move(failure));
    if (sent && repeat == Repeat::kUnlessSent) {
      co_return reword(failure, "{}; the request may or may not have been applied", failure.message);
    }
    if (!may_pass(failure.code)) co_return failure;
    if (sent || means_stale_metadata(failure.code)) metadata_.forget_coordinator();
    if (!co_await pause(pause_after(failure.code, backoff, random()), deadline)) co_return failure;
  }
}

}  // namespace strom::client
