#include "metastore/etcd/gateway.h"

#include <algorithm>

#include "async/wait_list.h"
#include "base/logging.h"
#include "tls/stream.h"

namespace strom::metastore::etcd {

using async::Address;
using async::Deadline;
using async::Task;

namespace {

constexpr size_t kMaxEndpoints = 16;
constexpr size_t kReadBytes = 16384;
constexpr async::Duration kTimePerByte = std::chrono::microseconds(4);
constexpr async::Duration kRoundPause = std::chrono::milliseconds(50);
constexpr async::Duration kReloadInterval = std::chrono::seconds(1);

Result<std::vector<Address>> endpoints_of(const EtcdConfig& config) {
  const bool secure = !config.tls.ca.value.empty();
  if (!secure && !(config.tls.certificate.value.empty() && config.tls.key.value.empty()))
    return make_error(ErrorCode::kInvalidConfig, "a certificate for etcd needs strom.etcd.ssl.ca.path too");
  std::vector<Address> endpoints;
  for (const std::string_view text : split(config.endpoints, ',')) {
    auto endpoint = parse_endpoint(text);
    if (!endpoint.ok() || endpoints.size() == kMaxEndpoints) {
      return make_error(
          ErrorCode::kInvalidConfig,
          "invalid strom.etcd.endpoints '{}'; expected a comma-separated list of up to {} host:port",
          config.endpoints, kMaxEndpoints);
    }
    if (text.starts_with(secure ? "http://" : "https://")) {
      return make_error(ErrorCode::kInvalidConfig,
                        "strom.etcd.endpoints has {}, but strom.etcd.ssl.ca.path is {}", text,
                        secure ? "set" : "not set");
    }
    endpoints.push_back(std::move(*endpoint));
  }
  return endpoints;
}

std::vector<Slice> bytes_of(const Request& request, const Address& member) {
  std::string head = fmt::format(
      "{} {} HTTP/1.1\r\nHost: {}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n{}\r\n",
      request.body.empty() ? "GET" : "POST", request.path, member.to_string(), request.body.size(),
      request.needs_leader ? "Grpc-Metadata-hasleader: true\r\n" : "");
  if (request.body.size() > kReadBytes) return {Slice::own(std::move(head)), request.body};
  head += as_text(request.body.view());
  return {Slice::own(std::move(head))};
}

bool is_member_failure(ErrorCode code) {
  return code == ErrorCode::kNetwork || code == ErrorCode::kAuthenticate;
}

}  // namespace

Result<Address> parse_endpoint(std::string_view text) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (text.starts_with(scheme)) text.remove_prefix(scheme.size());
  }
  if (text.ends_with('/')) text.remove_suffix(1);
  HostPort parsed = STROM_TRY(parse_host_port(text));
  if (parsed.port == 0 ||
      std::ranges::any_of(parsed.host, [](char c) { return c <= ' ' || c == '/' || c == '@'; }))
    return make_error(ErrorCode::kInvalidConfig, "invalid address of an etcd member; expected host:port");
  return Address{std::move(parsed.host), parsed.port};
}

Task<Status> receive(async::Connection& connection, ResponseParser& parser, Deadline deadline) {
  const SharedBuffer buffer(kReadBytes);
  const size_t count = STROM_CO_TRY(co_await connection.read(buffer.bytes(), deadline));
  if (count == 0) co_return make_error(ErrorCode::kNetwork, "{} closed the connection", connection.peer());
  co_return parser.feed(as_text(buffer.bytes().first(count)));
}

Task<Result<std::shared_ptr<Gateway>>> Gateway::open(async::Runtime& runtime, async::EventLoop& loop,
                                                     EtcdConfig config) {
  std::shared_ptr<Gateway> gateway(new Gateway(runtime, loop, std::move(config)));
  gateway->endpoints_ = STROM_CO_TRY(endpoints_of(gateway->config_));
  const tls::Settings& settings = gateway->config_.tls;
  if (!settings.ca.value.empty()) {
    auto loaded =
        co_await async::run_on(runtime.pool(), loop, [&settings] { return tls::Context::load(settings); });
    gateway->tls_ = STROM_CO_TRY(std::move(loaded));
    gateway->next_reload_ = loop.now() + kReloadInterval;
  }
  co_return gateway;
}

Task<Result<std::unique_ptr<async::Connection>>> Gateway::connect(Address member, Deadline deadline) {
  auto connection = STROM_CO_TRY(co_await runtime_.network().connect(loop_, member, deadline));
  if (tls_ == nullptr) co_return connection;
  if (loop_.now() >= next_reload_) {
    next_reload_ = loop_.now() + kReloadInterval;
    const Result<bool> reloaded =
        co_await async::run_on(runtime_.pool(), loop_, [this] { return tls_->reload(); });
    if (!reloaded.ok())
      log_warn("metastore", "keeping the previous certificates for etcd reason={}", reloaded.error().message);
  }
  co_return co_await tls::connect(std::move(connection), tls_, member.host, deadline);
}

Task<Result<std::string>> Gateway::fetch(Address member, Request request, Deadline deadline) {
  if (deadline.stopped()) co_return make_error(ErrorCode::kNetwork, "the session has ended");
  std::unique_ptr<async::Connection> connection;
  if (auto idle = idle_.extract(member)) connection = std::move(idle.mapped());
  if (connection == nullptr) connection = STROM_CO_TRY(co_await connect(member, deadline));
  Status progress = co_await connection->write(bytes_of(request, member), deadline);
  ResponseParser parser;
  while (progress.ok() && !parser.done()) progress = co_await receive(*connection, parser, deadline);
  if (!progress.ok()) {
    idle_.erase(member);  // They are probably broken too.
    co_return progress.error();
  }
  if (parser.reusable() && !stopped()) idle_.emplace(std::move(member), std::move(connection));
  co_return std::move(parser.body());
}

Task<Result<Response>> Gateway::ask(Address member, Request request, Deadline deadline) {
  const std::string body = STROM_CO_TRY(co_await fetch(std::move(member), std::move(request), deadline));
  // A keep-alive is answered with a stream, of which the first line counts.
  co_return decode_response(std::string_view(body).substr(0, body.find('\n')));
}

Task<Result<std::unique_ptr<async::Connection>>> Gateway::stream(Request request) {
  const Address member = endpoint();
  const Deadline deadline = patience();
  auto connection = STROM_CO_TRY(co_await connect(member, after(2 * kAnswerTime)));
  STROM_CO_TRY(co_await connection->write(bytes_of(request, member), deadline));
  co_return connection;
}

Task<Result<Response>> Gateway::attempt(Request request, size_t round, Deadline deadline) {
  // A member that hangs must leave enough of the lease for trying another.
  async::Duration time = kAnswerTime;
  if (endpoints_.size() > 1) time = std::clamp(config_.session_timeout / 4, time / 4, time);
  time =
      (time + kTimePerByte * static_cast<int64_t>(request.body.size())) * (1 << std::min<size_t>(round, 3));
  const uint64_t generation = generation_;
  auto response = co_await ask(endpoint(), std::move(request), deadline.earlier(loop_.now() + time));
  if (is_member_failure(response.code())) {
    fail_over(generation, response.error());
    co_return response;
  }
  if (!std::exchange(was_connected_, true) || !connected())
    log_info("metastore", "connected to etcd endpoint={} root={}", endpoint().to_string(), config_.root);
  failures_ = 0;
  co_return response;
}

Task<Result<Response>> Gateway::call(Request request, Deadline deadline) {
  size_t rejections = 0;
  size_t slow_attempts = 0;
  for (size_t attempts = 1;; ++attempts) {
    const async::Instant began = loop_.now();
    auto response = co_await attempt(request, slow_attempts, deadline);
    if (!is_member_failure(response.code())) co_return response;
    rejections = response.code() == ErrorCode::kAuthenticate ? rejections + 1 : 0;
    if (rejections == endpoints_.size())
      co_return make_error(ErrorCode::kAuthenticate, Cause::kMetastore, "etcd at {}: {}", config_.endpoints,
                           response.error().message);
    if (loop_.now() - began >= kAnswerTime / 4) ++slow_attempts;
    if (attempts % endpoints_.size() == 0) {
      const auto rounds = static_cast<int64_t>(attempts / endpoints_.size());
      co_await async::sleep_until(loop_,
                                  deadline.earlier(loop_.now() + kRoundPause * std::min<int64_t>(rounds, 4)));
    }
    if (deadline.passed(loop_) || deadline.stopped()) co_return unavailable(response.error());
  }
}

void Gateway::fail_over(uint64_t generation, const Error& reason) {
  if (generation != generation_ || stopped()) return;
  if (connected() && was_connected_)
    log_warn("metastore", "lost the connection to etcd, retrying endpoint={} reason={}",
             endpoint().to_string(), reason.message);
  idle_.erase(endpoint());
  ++generation_;
  ++failures_;
  moved_();
}

Error Gateway::unavailable(const Error& reason) const {
  return make_error(ErrorCode::kNetwork, Cause::kMetastore,
                    "etcd at {} is unavailable ({}); check that most of its members are running, and "
                    "strom.etcd.endpoints and the strom.etcd.ssl options",
                    config_.endpoints, reason.message);
}

void Gateway::stop() {
  stop_.request_stop();
  idle_.clear();
}

}  // namespace strom::metastore::etcd
