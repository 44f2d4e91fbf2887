#include "rpc/login.h"

#include <algorithm>
#include <atomic>

#include "auth/sasl_server.h"
#include "base/endian.h"
#include "rpc/codec.h"
#include "rpc/frame_input.h"
#include "rpc/proto/connection.pb.h"
#include "rpc/protocol.h"

namespace strom::rpc {

using async::Task;

// One connection's way to its session.
class Logins::Exchange {
 public:
  Exchange(Logins& logins, async::Connection& connection, ConnectionInfo& info, async::Deadline deadline)
      : logins_(logins),
        connection_(connection),
        info_(info),
        deadline_(deadline),
        input_(connection, kFrameLengthSize + kMaxLoginFrame),
        state_(std::make_shared<State>(auth::SaslServer(logins.access_, info.listener, info.peer))) {}

  // After a successful login, the bytes that followed it.
  Task<std::optional<Buffer>> run() {
    for (size_t count = 0; count < kMaxLoginRequests; ++count) {
      const std::optional<Request> request = co_await read_request();
      if (!request) break;
      const Response response = co_await respond(*request);
      const bool sent = co_await send(encode_response(request->header.id, response));
      if (failed_) {
        co_await linger();
        co_return std::nullopt;
      }
      if (!sent || state_->evicted) break;
      if (succeeded_) co_return Buffer(input_.buffered().begin(), input_.buffered().end());
    }
    count_dropped();
    co_return std::nullopt;
  }

  // The same in another protocol.
  Task<std::optional<Buffer>> run(std::shared_ptr<ProtocolLogin> login) {
    for (size_t count = 0; login != nullptr && count < kMaxLoginRequests; ++count) {
      std::optional<Slice> frame = co_await read_frame();
      if (!frame) break;
      auto work = [login, state = state_, frame = *std::move(frame)] {
        return state->evicted ? ProtocolLogin::Step{.failed = true} : login->step(frame);
      };
      ProtocolLogin::Step step = co_await async::run_on(*logins_.worker_, logins_.loop_, std::move(work));
      const bool sent = step.response.empty() || co_await send(step.response);
      if (!sent || state_->evicted) break;
      if (step.failed) {
        if (!step.response.empty()) co_await linger();
        co_return std::nullopt;
      }
      if (!step.client_software.empty()) info_.client_software = std::move(step.client_software);
      if (!step.session) continue;
      info_.session = *std::move(step.session);
      co_return Buffer(input_.buffered().begin(), input_.buffered().end());
    }
    count_dropped();
    co_return std::nullopt;
  }

  void evict() {
    state_->evicted = true;
    connection_.close();
  }

 private:
  struct Request {
    RequestHeader header;
    Slice body;
  };
  // Shared with the worker.
  struct State {
    explicit State(auth::SaslServer server) : sasl(std::move(server)) {}
    auth::SaslServer sasl;
    std::atomic<bool> evicted = false;
  };

  Task<bool> buffer(size_t size) {
    while (input_.buffered().size() < size) {
      if (deadline_.passed(logins_.loop_)) co_return false;
      const Result<size_t> count = co_await connection_.read(input_.room(), deadline_);
      if (!count.ok() || *count == 0) {
        client_closed_ = !state_->evicted && !deadline_.passed(logins_.loop_);
        co_return false;
      }
      input_.filled(*count);
    }
    co_return true;
  }

  void count_dropped() const {
    if (!client_closed_ && !deadline_.stopped()) logins_.access_.metrics().dropped_logins.add();
  }

  Task<std::optional<Slice>> read_frame() {
    if (!co_await buffer(kFrameLengthSize)) co_return std::nullopt;
    const size_t size = load_be<uint32_t>(input_.buffered().data());
    if (size > kMaxLoginFrame || !co_await buffer(kFrameLengthSize + size)) co_return std::nullopt;
    Slice frame = Slice::copy(input_.buffered().subspan(kFrameLengthSize, size));
    input_.consume(kFrameLengthSize + size);
    co_return frame;
  }

  Task<std::optional<Request>> read_request() {
    if (!co_await buffer(kFrameLengthSize)) co_return std::nullopt;
    const auto size = decode_request_length(input_.buffered().first<kFrameLengthSize>(), kMaxLoginFrame);
    if (!size.ok()) {
      const Error error =
          make_error(ErrorCode::kAuthenticate,
                     "invalid frame before login; expected a handshake request of at most {} bytes. {}",
                     kMaxLoginFrame, advice());
      if (co_await send(encode_server_failure(error))) co_await linger();
      co_return std::nullopt;
    }
    constexpr size_t kHead = kFrameLengthSize + kRequestHeaderSize;
    if (!co_await buffer(kHead + *size)) co_return std::nullopt;
    const ByteView frame = input_.buffered();
    Request request{decode_request_header(frame.subspan<kFrameLengthSize, kRequestHeaderSize>()),
                    Slice::copy(frame.subspan(kHead, *size))};
    input_.consume(kHead + *size);
    co_return request;
  }

  std::string advice() const {
    return fmt::format(
        "Listener {} requires a SASL login: set client.security.protocol to SASL with "
        "client.security.sasl.username and .password, or pass --user to strom",
        info_.listener);
  }

  Task<Response> respond(Request request) {
    const auto api = ApiKey(request.header.api_key);
    if (api == ApiKey::kAuthenticate) co_return co_await authenticate(request.body);
    if (api == ApiKey::kApiVersions) {
      info_.client_software = client_software_of(request.body);
      RequestContext context{.connection = std::make_shared<const ConnectionInfo>(info_),
                             .api = api,
                             .version = request.header.version,
                             .deadline = deadline_};
      co_return co_await logins_.dispatcher_.dispatch(std::move(context), request.body);
    }
    if (!std::exchange(skipped_login_, true)) record_rejection(fmt::format("{} before login", api_name(api)));
    co_return make_error(ErrorCode::kAuthenticate, "the connection is not authenticated. {}", advice());
  }

  Task<Response> authenticate(Slice body) {
    using Step = Result<auth::SaslServer::Step>;
    failed_ = true;
    auto request = parse_message<proto::AuthenticateRequest>(body);
    if (!request.ok()) {
      record_rejection("malformed AUTHENTICATE request");
      co_return make_error(ErrorCode::kAuthenticate, "authentication failed: malformed AUTHENTICATE request");
    }
    auto work = [state = state_, mechanism = request->protocol(), token = request->token()]() -> Step {
      if (state->evicted) return make_error(ErrorCode::kNetwork, "the connection is closed");
      return state->sasl.step(mechanism, token);
    };
    Step step = co_await async::run_on(*logins_.worker_, logins_.loop_, std::move(work));
    if (!step.ok()) co_return std::move(step).error();
    failed_ = false;
    succeeded_ = step->session.has_value();
    if (succeeded_) info_.session = *std::move(step->session);
    proto::AuthenticateResponse response;
    // The Rust and Python clients reply to any challenge, even an empty one.
    if (!step->challenge.empty()) response.set_challenge(step->challenge);
    co_return reply(response);
  }

  void record_rejection(std::string_view reason) {
    logins_.access_.record_rejected_login({info_.listener, info_.peer, ""}, reason);
  }

  Task<bool> send(Payload frame) {
    std::vector<Slice> parts(frame.parts().begin(), frame.parts().end());
    co_return (co_await connection_.write(std::move(parts), deadline_)).ok();
  }

  // Closing with unread input would reset the connection, and the client might lose the last response.
  Task<void> linger() {
    const async::Deadline until = deadline_.earlier(logins_.loop_.now() + std::chrono::seconds(1));
    while (!until.passed(logins_.loop_)) {
      input_.consume(input_.buffered().size());
      const Result<size_t> count = co_await connection_.read(input_.room(), until);
      if (!count.ok() || *count == 0) co_return;
    }
  }

  Logins& logins_;
  async::Connection& connection_;
  ConnectionInfo& info_;
  async::Deadline deadline_;
  FrameInput input_;
  std::shared_ptr<State> state_;
  bool succeeded_ = false;
  bool failed_ = false;
  bool skipped_login_ = false;
  bool client_closed_ = false;
};

Task<std::optional<MovingConnection>> Logins::admit(std::unique_ptr<async::Connection> connection,
                                                    ConnectionInfo info, async::StopSource& stop,
                                                    const Protocol* other) {
  const auth::Protocol protocol = access_.config().protocol(info.listener);
  info.session.host = auth::host_of(info.peer);
  std::optional<Buffer> received = Buffer();
  if (protocol != auth::Protocol::kPlaintext) info.session.internal = false;
  if (protocol == auth::Protocol::kMutualTls && !log_in_by_certificate(info)) received.reset();
  if (protocol == auth::Protocol::kSasl) received = co_await log_in_by_sasl(*connection, info, stop, other);
  if (!received) {
    connection->close();
    co_return std::nullopt;
  }
  co_return MovingConnection{std::move(connection), std::make_shared<const ConnectionInfo>(std::move(info)),
                             *std::move(received)};
}

bool Logins::log_in_by_certificate(ConnectionInfo& info) {
  if (info.certificate_name.empty()) {
    access_.record_rejected_login({info.listener, info.peer, ""}, "no client certificate with a name");
    return false;
  }
  info.session.principal_name = info.certificate_name;
  info.session.internal = access_.is_internal(info.listener, info.session);
  return true;
}

Task<std::optional<Buffer>> Logins::log_in_by_sasl(async::Connection& connection, ConnectionInfo& info,
                                                   async::StopSource& stop, const Protocol* other) {
  const std::string host = info.session.host;
  Exchange exchange(*this, connection, info, async::Deadline::after(loop_, limits_.timeout, &stop));
  if (pending_ >= limits_.max_pending) evict_one();
  by_host_[host].push_back(&exchange);
  ++pending_;
  access_.metrics().pending_logins.add(1);
  Task<std::optional<Buffer>> login =
      other != nullptr ? exchange.run(other->begin_login(info)) : exchange.run();
  std::optional<Buffer> received = co_await std::move(login);
  forget(exchange, host);
  co_return received;
}

// Refusing the newcomer instead would let one client keep everybody else out with idle connections.
void Logins::evict_one() {
  const auto busiest =
      std::ranges::max_element(by_host_, {}, [](const auto& entry) { return entry.second.size(); });
  if (busiest == by_host_.end()) return;
  Exchange& oldest = *busiest->second.front();
  forget(oldest, std::string(busiest->first));
  oldest.evict();
}

void Logins::forget(Exchange& exchange, const std::string& host) {
  const auto found = by_host_.find(host);
  if (found == by_host_.end() || found->second.remove(&exchange) == 0) return;
  if (found->second.empty()) by_host_.erase(found);
  --pending_;
  access_.metrics().pending_logins.add(-1);
}

}  // namespace strom::rpc
