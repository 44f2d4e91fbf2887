#include "http/server.h"

#include "async/join.h"
#include "base/logging.h"
#include "base/options_value.h"
#include "http/chunked_download.h"
#include "http/parser.h"
#include "http/upload.h"
#include "rpc/yield.h"
#include "tls/stream.h"

namespace strom::http {

using async::Deadline;
using async::Task;

namespace {

constexpr size_t kUploadReadBytes = 64 << 10;

// A read that finds data does not look at its deadline.
bool is_over(const Deadline& deadline, const async::EventLoop& loop) {
  return deadline.passed(loop) || deadline.stopped();
}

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
  RequestParser parser;
  KnownLogin login = {};
  bool ended = false;  // a connection reports its end only once

  // False when the client has closed the connection, or the deadline has passed.
  Task<bool> receive(Deadline deadline) {
    if (ended) co_return false;
    Buffer piece(parser.in_upload() ? kUploadReadBytes : 4096);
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

class Server::PeerUpload final : public Upload {
 public:
  PeerUpload(Server& server, Peer& peer, const Request& request)
      : server_(server),
        peer_(peer),
        size_(peer.parser.upload_size()),
        awaits_continue_(to_lower(request.header("expect").value_or("")) == "100-continue") {}

  std::optional<uint64_t> size() const override { return size_; }
  bool ended() const override { return !peer_.parser.in_upload(); }

  Task<Result<std::string>> read() override {
    const Deadline deadline = server_.scope_.deadline_after(server_.limits_.io_timeout);
    if (std::exchange(awaits_continue_, false)) {
      std::vector<Slice> parts{Slice::own(std::string("HTTP/1.1 100 Continue\r\n\r\n"))};
      STROM_CO_TRY(co_await peer_.connection.write(std::move(parts), deadline));
    }
    server_.reading_.push_back(&peer_.connection);
    Result<std::string> piece = co_await receive_piece(deadline);
    std::erase(server_.reading_, &peer_.connection);
    co_return piece;
  }

 private:
  Task<Result<std::string>> receive_piece(Deadline deadline) {
    async::EventLoop& loop = server_.scope_.loop();
    std::string piece = peer_.parser.take_upload();
    while (!ended() && piece.size() < kPieceBytes) {
      if (peer_.parser.rejection()) co_return Error{ErrorCode::kCorruptMessage, "invalid chunked encoding"};
      co_await rpc::Yield{loop};
      if (deadline.stopped()) co_return Error{ErrorCode::kNetwork, "the server is shutting down"};
      if (deadline.passed(loop)) {
        co_return make_error(ErrorCode::kRequestTimeOut,
                             "the upload stalled: less than {} bytes arrived within strom.http.io-timeout",
                             kPieceBytes);
      }
      const bool received = co_await peer_.receive(deadline);
      if (!received && !is_over(deadline, loop))
        co_return Error{ErrorCode::kCorruptMessage, "the connection ended before the request body did"};
      piece += peer_.parser.take_upload();
    }
    co_return piece;
  }

  Server& server_;
  Peer& peer_;
  const std::optional<uint64_t> size_;
  bool awaits_continue_;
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
  Peer peer{*connection, RequestParser([this](const Request& head) { return router_.is_upload(head); })};
  while (auto request = co_await read_request(peer)) {
    request->peer = address;
    const bool keep_alive = request->keep_alive;
    const bool head_only = request->method == "HEAD";
    ChunkedDownload download(*connection, scope_, limits_.io_timeout, *request);
    if (request->method == "POST") request->download = &download;
    request->known_login = &peer.login;
    Response response = co_await handle(*std::move(request), peer);
    if (peer.parser.in_upload()) {
      co_await reject(*connection, std::move(response), true);
      connection->close();
      co_return;
    }
    Task<Status> sending = download.has_begun()
                               ? download.end(std::move(response))
                               : send_response(*connection, std::move(response), keep_alive, head_only,
                                               scope_.deadline_after(limits_.io_timeout));
    const Status sent = co_await std::move(sending);
    if (!sent.ok() || !keep_alive || scope_.stopping()) break;
    co_await rpc::Yield{scope_.loop()};  // a client that pipelines must not starve the others
  }
  if (const auto& rejection = peer.parser.rejection()) co_await reject(*connection, *rejection, false);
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
// their sending side before they read the response. A complete upload is loaded to its end.
Task<Response> Server::handle(Request request, Peer& peer) {
  if (peer.parser.in_upload()) {
    PeerUpload upload(*this, peer, request);
    request.upload = &upload;
    co_return co_await router_.dispatch(std::move(request), scope_.stop_source());
  }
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

// Closing with unread input would reset the connection, and the client could lose the response. Many clients
// read it only after they have sent their whole upload.
Task<void> Server::reject(async::Connection& connection, Response response, bool upload) {
  constexpr size_t kMaxDiscardedBytes = 4 << 20;
  constexpr async::Duration kLinger = std::chrono::seconds(1);
  const Deadline deadline = scope_.deadline_after(upload ? limits_.io_timeout : kLinger);
  if (!(co_await send_response(connection, std::move(response), false, false, deadline)).ok()) co_return;
  Buffer discarded(kUploadReadBytes);
  reading_.push_back(&connection);
  for (size_t total = 0; (upload || total < kMaxDiscardedBytes) && !is_over(deadline, scope_.loop());) {
    const auto count = co_await connection.read(discarded, deadline.earlier(scope_.loop().now() + kLinger));
    if (!count.ok() || *count == 0) break;
    total += *count;
    co_await rpc::Yield{scope_.loop()};
  }
  std::erase(reading_, &connection);
}

}  // namespace strom::http
