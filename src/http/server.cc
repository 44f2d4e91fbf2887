#include "http/server.h"

#include <array>

#include "async/join.h"
#include "base/logging.h"
#include "http/parser.h"
#include "rpc/yield.h"
#include "tls/stream.h"

namespace strom::http {

using async::Deadline;
using async::Task;

namespace {

Task<Status> send_response(async::Connection& connection, Response response, bool keep_alive, bool head_only,
                           Deadline deadline) {
  std::vector<Slice> parts{Slice::own(response_head(response, keep_alive))};
  if (!head_only && !response.body.empty()) parts.push_back(Slice::own(std::move(response.body)));
  co_return co_await connection.write(std::move(parts), deadline);
}

Slice https_required(ByteView) {
  const Response response = error_response(400, "this port uses TLS; connect with https://");
  return Slice::own(response_head(response, false) + response.body);
}

}  // namespace

// The input of one connection.
struct Server::Peer {
  async::Connection& connection;
  RequestParser parser = {};
  bool ended = false;  // a connection reports its end only once

  // False when the client has closed the connection, or the deadline has passed.
  Task<bool> receive(Deadline deadline) {
    if (ended) co_return false;
    std::array<uint8_t, 4096> piece{};
    const auto count = co_await connection.read(piece, deadline);
    if (!count.ok()) co_return false;
    parser.feed(as_text(ByteView(piece).first(*count)));
    ended = *count == 0;
    co_return !ended;
  }

  // Pipelined requests stay in the parser.
  Task<bool> stop_on_disconnect(async::StopSource& stop) {
    while (parser.buffered() <= kMaxHeaderBytes && !stop.stop_requested()) {
      if (!co_await receive(Deadline::until_stopped(stop))) stop.request_stop();
    }
    co_return ended;
  }
};

Task<void> Server::stop() {
  scope_.request_stop();
  listener_->close();
  co_await scope_.stop();
}

Task<void> Server::accept_all() {
  while (!scope_.stopping()) {
    auto accepted = co_await listener_->accept(scope_.loop());
    if (!accepted.ok()) {  // most likely out of file descriptors
      co_await async::sleep_for(scope_.loop(), std::chrono::milliseconds(100), &scope_.stop_source());
      continue;
    }
    if (scope_.running() > limits_.connections) {  // this task is one of them
      if (reading_.empty()) continue;
      // Idle and slow clients must not lock out health probes.
      reading_.front()->close();
      reading_.erase(reading_.begin());
    }
    scope_.spawn(serve(std::move(*accepted)));
  }
}

Task<std::unique_ptr<async::Connection>> Server::handshake(std::unique_ptr<async::Connection> connection) {
  async::Connection* const raw = connection.get();
  const std::string address = raw->peer();
  reading_.push_back(raw);
  auto accepted = co_await tls::accept(std::move(connection), tls_, scope_.deadline_after(limits_.io_timeout),
                                       {.plaintext_reply = https_required});
  std::erase(reading_, raw);
  if (accepted.ok()) co_return std::move(accepted->connection);
  log_debug("http", "TLS handshake failed peer={} reason={}", address, accepted.error().message);
  co_return nullptr;
}

Task<void> Server::serve(std::unique_ptr<async::Connection> connection) {
  if (tls_ != nullptr) connection = co_await handshake(std::move(connection));
  if (connection == nullptr) co_return;
  const std::string address = connection->peer();
  Peer peer{*connection};
  while (auto request = co_await read_request(peer)) {
    request->peer = address;
    const bool keep_alive = request->keep_alive;
    const bool head_only = request->method == "HEAD";
    Response response = co_await handle(*std::move(request), peer);
    const Status sent = co_await send_response(*connection, std::move(response), keep_alive, head_only,
                                               scope_.deadline_after(limits_.io_timeout));
    if (!sent.ok() || !keep_alive || scope_.stopping()) break;
    co_await rpc::Yield{scope_.loop()};  // a client that pipelines must not starve the others
  }
  if (const auto& rejection = peer.parser.rejection()) co_await reject(*connection, *rejection);
  connection->close();
}

Task<std::optional<Request>> Server::read_request(Peer& peer) {
  const Deadline deadline = scope_.deadline_after(limits_.io_timeout);
  reading_.push_back(&peer.connection);
  std::optional<Request> request = peer.parser.next();
  while (!request && !peer.parser.rejection()) {
    if (!co_await peer.receive(deadline)) break;
    request = peer.parser.next();
  }
  std::erase(reading_, &peer.connection);
  co_return request;
}

// Only a POST is cancelled when its client goes away. Other requests are short, and simple probes shut down
// their sending side before they read the response.
Task<Response> Server::handle(Request request, Peer& peer) {
  if (request.method != "POST" || scope_.stopping())
    co_return co_await router_.dispatch(std::move(request), scope_.stop_source());
  async::StopSource stop;
  async::StopCallback on_shutdown;
  on_shutdown.arm(
      &scope_.stop_source(), [](void* source) { static_cast<async::StopSource*>(source)->request_stop(); },
      &stop);
  auto watcher = async::start(scope_.loop(), peer.stop_on_disconnect(stop));
  Response response = co_await router_.dispatch(std::move(request), stop);
  stop.request_stop();
  co_await watcher.join();
  co_return response;
}

// Closing with unread input would reset the connection, and the client could lose the response.
Task<void> Server::reject(async::Connection& connection, Response response) {
  constexpr size_t kMaxDiscardedBytes = 4 << 20;
  const Deadline deadline = scope_.deadline_after(std::chrono::seconds(1));
  if (!(co_await send_response(connection, std::move(response), false, false, deadline)).ok()) co_return;
  Buffer discarded(16 << 10);
  for (size_t total = 0; total < kMaxDiscardedBytes;) {
    const auto count = co_await connection.read(discarded, deadline);
    if (!count.ok() || *count == 0) break;
    total += *count;
  }
}

}  // namespace strom::http
