#include "http_port.h"

#include <sstream>

#include <boost/beast/http.hpp>
#include <nlohmann/json.hpp>

#include "async/asio_loop.h"
#include "async/asio_net.h"
#include "async/run_blocking.h"
#include "async/scope.h"
#include "base/logging.h"

namespace strom::app {

namespace http = boost::beast::http;
using async::Task;

namespace {

constexpr async::Duration kPatience = std::chrono::seconds(30);  // for a request, and for taking its answer
constexpr size_t kMostConnections = 64;

using Request = http::request<http::string_body>;
using Response = http::response<http::string_body>;

// A request that comes in pieces; what follows it stays in `left`.
Task<Result<Request>> read_request(async::Connection& connection, Buffer& left, async::Deadline deadline) {
  http::request_parser<http::string_body> parser;
  parser.eager(true);
  Buffer piece(4096);
  boost::system::error_code error;
  while (true) {
    while (!left.empty() && !parser.is_done()) {
      const size_t used = parser.put(boost::asio::const_buffer(left.data(), left.size()), error);
      left.erase(left.begin(), left.begin() + static_cast<ptrdiff_t>(used));
      if (error == http::error::need_more) break;
      if (error) co_return make_error(ErrorCode::kNetwork, "invalid HTTP request: {}", error.message());
    }
    if (parser.is_done()) co_return parser.release();
    const size_t count = STROM_CO_TRY(co_await connection.read(piece, deadline));
    if (count == 0) co_return make_error(ErrorCode::kNetwork, "closed");
    append(left, ByteView(piece).first(count));
  }
}

Slice to_bytes(const Response& response) { return Slice::own((std::ostringstream() << response).str()); }

}  // namespace

struct HttpPort::State {
  State(const MetricRegistry& m, std::function<Status()> h) : metrics(m), health(std::move(h)) {}

  Response answer(const Request& request) const;
  Task<void> serve(std::unique_ptr<async::Connection> connection);
  Task<void> accept_all();
  Task<void> stop();

  const MetricRegistry& metrics;
  const std::function<Status()> health;
  SystemClock clock;
  async::AsioNetwork network;
  async::AsioLoop loop{clock, "strom-http"};
  std::unique_ptr<async::Listener> listener;
  async::TaskScope scope{loop};
};

Response HttpPort::State::answer(const Request& request) const {
  Response response(http::status::ok, request.version());
  response.keep_alive(request.keep_alive());
  const std::string_view path = request.target().substr(0, request.target().find('?'));
  if (request.method() != http::verb::get) {
    response.result(http::status::method_not_allowed);
  } else if (path == "/metrics") {
    response.set(http::field::content_type, "text/plain; version=0.0.4");
    response.body() = metrics.render();
  } else if (path == "/health") {
    const Status now = health();
    nlohmann::json body{{"status", "up"}};
    if (!now.ok()) {
      response.result(http::status::service_unavailable);
      body = {{"status", "failed"}, {"reason", now.error().message}};
    }
    response.set(http::field::content_type, "application/json");
    response.body() = body.dump() + "\n";
  } else {
    response.result(http::status::not_found);
    response.body() = "not found; valid paths: /metrics, /health\n";
  }
  response.prepare_payload();
  return response;
}

Task<void> HttpPort::State::serve(std::unique_ptr<async::Connection> connection) {
  Buffer left;
  while (true) {
    const auto request = co_await read_request(*connection, left, scope.deadline_after(kPatience));
    if (!request.ok()) break;
    const Response response = answer(*request);
    std::vector<Slice> bytes{to_bytes(response)};
    const Status written = co_await connection->write(std::move(bytes), scope.deadline_after(kPatience));
    if (!written.ok() || !response.keep_alive()) break;
  }
  connection->close();
}

Task<void> HttpPort::State::accept_all() {
  while (!scope.stopping()) {
    auto accepted = co_await listener->accept(loop);
    if (accepted.ok() && scope.running() <= kMostConnections) {
      scope.spawn(serve(std::move(*accepted)));
    } else if (!accepted.ok()) {  // out of file handles, most likely
      co_await async::sleep_for(loop, std::chrono::milliseconds(100), &scope.stop_source());
    }
  }
}

Task<void> HttpPort::State::stop() {
  scope.request_stop();
  if (listener != nullptr) listener->close();
  co_await scope.stop();
  listener.reset();
}

HttpPort::HttpPort() = default;

Result<std::unique_ptr<HttpPort>> HttpPort::open(const OptionalHostPort& address,
                                                 const MetricRegistry& metrics,
                                                 std::function<Status()> health) {
  std::unique_ptr<HttpPort> port(new HttpPort());
  if (!address) return port;
  port->state_ = std::make_unique<State>(metrics, std::move(health));
  State& state = *port->state_;
  auto listener = state.network.listen(state.loop, {address->host, address->port});
  if (!listener.ok()) {
    return make_error(ErrorCode::kNetwork, "strom.http.listen: {}", listener.error().message);
  }
  state.listener = std::move(*listener);
  log_info("http", "HTTP listener started url=http://{}", state.listener->local().to_string());
  state.loop.post([&state] { state.scope.spawn(state.accept_all()); });
  return port;
}

HttpPort::~HttpPort() {
  if (state_ != nullptr) async::run_blocking(state_->loop, [this] { return state_->stop(); });
}

}  // namespace strom::app
