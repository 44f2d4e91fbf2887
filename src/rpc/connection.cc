#include "rpc/connection.h"

#include "base/logging.h"
#include "rpc/messages/fetch_log.h"
#include "rpc/protocol.h"
#include "rpc/throttle.h"
#include "rpc/yield.h"

namespace strom::rpc {
namespace {

using async::Deadline;
using async::Instant;
using async::Task;
using async::WaitResult;

constexpr size_t kHeadSize = kFrameLengthSize + kRequestHeaderSize;
constexpr size_t kLengthSize = kFrameLengthSize;
constexpr async::Duration kFarewell = std::chrono::seconds(1);

// So long may requests that came together keep the shard from all others.
constexpr async::Duration kTurn = std::chrono::microseconds(200);
// Requests of one connection that wait for memory for their answers; at this number it is not read from.
constexpr size_t kMostWaiting = 16;
// So long may a request wait for the ones before it, when the connection is about to change its shard.
constexpr async::Duration kRest = std::chrono::milliseconds(100);

RequestReserve make_reserve(async::EventLoop& loop, size_t bytes, size_t requests,
                            const std::function<void()>& scarce,
                            std::shared_ptr<async::BudgetPool> pool = nullptr) {
  return {async::Budget::create(loop, bytes, scarce, std::move(pool)), async::Budget::create(loop, requests)};
}

double milliseconds(int64_t from_ns, int64_t to_ns) { return static_cast<double>(to_ns - from_ns) / 1e6; }

void log_failure(ConnectionShared& shared, const ConnectionInfo& info, ApiKey api, const Error& error) {
  // What a client did wrong is its own business; what went wrong here is the operator's.
  bool ours = error.code == ErrorCode::kUnknownServerError || error.code == ErrorCode::kLogStorage ||
              error.code == ErrorCode::kKvStorage || error.code == ErrorCode::kStorage;
  LogGate always_open;
  LogGate& gate = ours ? shared.failed[{static_cast<int16_t>(api), error.code}] : always_open;
  if (!gate.open(shared.loop.now().ns)) return;
  log_at(ours ? LogLevel::kWarn : LogLevel::kDebug, "rpc",
         "request failed api={} peer={} connection={} code={} suppressed={} error=\"{}\"", api, info.peer,
         info.id, error_name(error.code), gate.held_back(), error.message);
}

}  // namespace

ConnectionShared::ConnectionShared(async::EventLoop& loop, size_t shard, const Dispatcher& dispatcher,
                                   const Limits& limits, RpcMetrics metrics,
                                   const std::function<void()>& scarce,
                                   std::function<bool(size_t shard)> take_place)
    : loop(loop),
      shard(shard),
      dispatcher(dispatcher),
      limits(limits),
      metrics(std::move(metrics)),
      writes(make_reserve(loop, limits.write_bytes, limits.max_requests, scarce, limits.write_pool)),
      others(make_reserve(loop, limits.other_bytes, limits.max_requests, scarce)),
      answers(async::Budget::create(loop, limits.answer_bytes, scarce, limits.answer_pool)),
      take_place(std::move(take_place)) {}

ServerConnection::ServerConnection(ConnectionShared& shared, MovingConnection from)
    : shared_(shared),
      transport_(shared.loop, shared.limits, shared.metrics, std::move(from.connection), from.received),
      info_(std::move(from.info)),
      writes_(shared.writes),
      others_(shared.others),
      answers_(shared.answers->open_account()),
      requests_(shared.loop),
      affinity_(shared.shard),
      protocol_(info_->other_protocol ? shared.protocol : nullptr),
      fetch_sessions_(std::move(from.fetch_sessions)) {
  STROM_CHECK(!info_->other_protocol || protocol_ != nullptr, "listener {} has no protocol", info_->listener);
}

Task<void> ServerConnection::serve(async::StopSource& stop) {
  // Its waits come and go with each request: in the list of `stop` they would be between those of others.
  async::StopCallback with_server;
  with_server.arm(
      &stop, [](void* self) { static_cast<ServerConnection*>(self)->requests_.request_stop(); }, this);
  if (stop.stop_requested()) requests_.request_stop();
  End end = co_await read_requests();
  if (!end) transport_.stop_sending();
  co_await requests_.stop();
  if (end) {
    log_closed(*end);
    co_await say_failure(std::move(*end));
  }
  transport_.stop_sending();
  if (!leaves_for_) transport_.close();
  co_await transport_.join();
}

void ServerConnection::log_closed(const Error& reason) {
  if (!shared_.closed.open(shared_.loop.now().ns)) return;
  log_warn("rpc", "connection closed peer={} connection={} suppressed={} error=\"{}\"", info_->peer,
           info_->id, shared_.closed.held_back(), reason.message);
}

MovingConnection ServerConnection::move_to(async::EventLoop& target) {
  const ByteView received = transport_.buffered();
  return {transport_.move_to(target), info_, Buffer(received.begin(), received.end()),
          std::move(fetch_sessions_)};
}

Task<ServerConnection::End> ServerConnection::read_requests() {
  End end;
  Instant turn_began = shared_.loop.now();
  while (true) {
    if (!has_room() && !co_await wait_for_room()) co_return end;
    if (transport_.buffered().size() < kHeadSize) {
      if (!co_await wait_for_head(end)) co_return end;
      turn_began = transport_.last_activity();
    }
    if (protocol_ != nullptr && !co_await wait_for_turn(end)) co_return end;
    const Instant now = shared_.loop.now();
    if (now > turn_began + kTurn) {
      co_await Yield{shared_.loop};
      turn_began = shared_.loop.now();
    }
    // Fetches may wait for long; sooner or later there is none.
    const auto shard = fetches_ == 0 ? affinity_.elsewhere() : std::nullopt;
    if (shard && co_await can_leave_for(*shard)) {
      leaves_for_ = shard;
      co_return end;
    }
    ByteView head = transport_.buffered().first(kHeadSize);
    // The length was checked when it came.
    Arrival arrival{.header = decode_request_header(head.subspan<kLengthSize, kRequestHeaderSize>()),
                    .body_size = 0,
                    .at_ns = now.ns};
    Result<size_t> body_size =
        decode_request_length(head.first<kLengthSize>(), shared_.limits.max_request_size);
    if (!body_size.ok()) co_return std::move(body_size).error();
    arrival.body_size = *body_size;
    transport_.consume(kHeadSize);
    if (!co_await start_request(arrival, end)) co_return end;
  }
}

Task<bool> ServerConnection::can_leave_for(size_t shard) {
  if (co_await comes_to_rest() && shared_.take_place(shard)) co_return true;
  affinity_.postpone();
  co_return false;
}

// The other shard can't answer requests that began here.
Task<bool> ServerConnection::comes_to_rest() {
  Deadline deadline = requests_.deadline_after(kRest);
  while (in_progress_ > 0 || transport_.writing()) {
    if (co_await transport_.progress().wait(deadline) != WaitResult::kReady) co_return false;
  }
  co_return !transport_.closed();
}

bool ServerConnection::has_room() const {
  const size_t untaken = transport_.unsent_bytes();
  return in_progress_ < shared_.limits.max_requests_per_connection && answers_->waiting() < kMostWaiting &&
         (untaken == 0 || (untaken <= shared_.limits.max_output_backlog && !answers_->is_full())) &&
         !transport_.closed();
}

Task<bool> ServerConnection::wait_for_room() {
  while (!has_room()) {
    if (transport_.closed()) co_return false;
    if (co_await transport_.progress().wait(requests_.until_stopped()) == WaitResult::kStopped)
      co_return false;
  }
  co_return true;
}

bool ServerConnection::is_idle_at(Instant now) const {
  return in_progress_ == 0 && !transport_.writing() &&
         now >= transport_.last_activity() + shared_.limits.max_idle;
}

// Waits until length and header have arrived. False when the connection ends first, with the reason in `end`
// if it is one to tell the client.
Task<bool> ServerConnection::wait_for_head(End& end) {
  async::EventLoop& loop = shared_.loop;
  while (transport_.buffered().size() < kHeadSize) {
    size_t before = transport_.buffered().size();
    if (before >= kLengthSize) {
      auto length =
          decode_request_length(transport_.buffered().first<kLengthSize>(), shared_.limits.max_request_size);
      if (!length.ok()) {
        end = std::move(length).error();
        co_return false;
      }
    }
    if (transport_.writing())
      co_await Yield{loop};  // the answers of this batch leave before we wait for the next
    Instant limit =
        before > 0 ? loop.now() + shared_.limits.patience
                   : std::max(transport_.last_activity() + shared_.limits.max_idle, loop.now() + kFarewell);
    Result<size_t> count = co_await transport_.receive({limit, &requests_.stop_source()});
    if (count.ok() && *count > 0) {
      transport_.received(*count);
      continue;
    }
    bool timed_out = !count.ok() && !requests_.stopping() && loop.now() >= limit;
    if (!timed_out) co_return false;
    if (before > 0) {
      end = make_error(ErrorCode::kUnknownServerError, "incomplete frame: received only {} bytes", before);
      co_return false;
    }
    if (is_idle_at(loop.now())) co_return false;
  }
  co_return true;
}

ApiKind ServerConnection::kind_of(int16_t api_key) const {
  if (protocol_ != nullptr) return protocol_->traits(api_key)->kind;
  const ApiRow* row = find_api(api_key);
  return row != nullptr ? row->kind : ApiKind::kAdmin;
}

// Reads the body and starts the handler. False as above.
Task<bool> ServerConnection::start_request(Arrival arrival, End& end) {
  arrival.kind = kind_of(arrival.header.api_key);
  if (is_metered(shared_.access, arrival.kind) &&
      !co_await wait_for_quota(*shared_.access, shared_.loop, info_, arrival.kind, arrival.body_size,
                               requests_.stop_source())) {
    co_return false;
  }
  RequestAccounts& accounts = arrival.kind == ApiKind::kWrite ? writes_ : others_;
  // A connection's only request needs no slot: the limit on connections bounds those.
  std::optional<async::Reservation> slot = async::Reservation();
  if (in_progress_ > 0) slot = accounts.requests->try_reserve(1);
  if (!slot) slot = co_await accounts.requests->reserve(1, requests_.until_stopped());
  if (!slot) co_return false;
  Slice body;
  if (arrival.body_size > 0) {
    Result<Slice> read =
        co_await transport_.read_body(arrival.body_size, *accounts.bytes, requests_.stop_source());
    if (!read.ok()) {
      // Who waits is told; who is gone is not.
      if (read.code() == ErrorCode::kRequestTimeOut) {
        const std::string api =
            protocol_ != nullptr ? info_->listener : fmt::format("{}", ApiKey(arrival.header.api_key));
        end = make_error(ErrorCode::kUnknownServerError, "incomplete {} request: {}", api,
                         read.error().message);
      }
      co_return false;
    }
    body = std::move(*read);
  }
  if (protocol_ != nullptr)
    co_return requests_.spawn(run_in_order(arrival, std::move(body), std::move(*slot)));
  co_return requests_.spawn(run_request(arrival, std::move(body), std::move(*slot)));
}

RequestContext ServerConnection::context_for(const RequestHeader& header,
                                             std::shared_ptr<AnswerMemory> memory) {
  return {.connection = info_,
          .api = ApiKey(header.api_key),
          .version = header.version,
          .deadline = requests_.deadline_after(shared_.limits.request_timeout),
          .memory = std::move(memory),
          .affinity = &affinity_,
          .current = &info_,
          .accepts_file_ranges = transport_.is_zero_copy(),
          .fetch_sessions = &fetch_sessions_};
}

Task<Response> ServerConnection::dispatch(const RequestHeader& header, Slice body,
                                          std::shared_ptr<AnswerMemory> memory) {
  if (ApiKey(header.api_key) == ApiKey::kApiVersions) {
    auto identified = std::make_shared<ConnectionInfo>(*info_);
    identified->client_software = client_software_of(body);
    info_ = std::move(identified);
  }
  return shared_.dispatcher.dispatch(context_for(header, std::move(memory)), std::move(body));
}

Task<void> ServerConnection::run_request(Arrival arrival, Slice body, async::Reservation slot) {
  const bool fetches = arrival.header.api_key == static_cast<int16_t>(ApiKey::kFetchLog);
  arrival.from_follower = fetches && FetchLogRequest::names_follower(body);
  ++in_progress_;
  if (fetches) ++fetches_;
  shared_.metrics.requests_in_progress.add(1);
  int64_t started_ns = shared_.loop.now().ns;
  const auto memory = std::make_shared<AnswerMemory>(answers_);
  Task<Response> handler = dispatch(arrival.header, std::move(body), memory);
  const Response response = co_await std::move(handler);
  --in_progress_;
  if (fetches) --fetches_;
  shared_.metrics.requests_in_progress.add(-1);
  slot = async::Reservation();
  answer(arrival, started_ns, response, *memory);
}

int64_t ServerConnection::measure(const RequestMetrics& metrics, const Arrival& arrival,
                                  int64_t started_ns) const {
  const int64_t now_ns = shared_.loop.now().ns;
  metrics.requests.add();
  metrics.bytes.observe(static_cast<double>(arrival.body_size));
  metrics.queue_ms.observe(milliseconds(arrival.at_ns, started_ns));
  metrics.process_ms.observe(milliseconds(started_ns, now_ns));
  metrics.total_ms.observe(milliseconds(arrival.at_ns, now_ns));
  return now_ns;
}

void ServerConnection::answer(const Arrival& arrival, int64_t started_ns, const Response& response,
                              AnswerMemory& memory) {
  const RequestMetrics& metrics = shared_.metrics.of(arrival.header.api_key, arrival.from_follower);
  const int64_t now_ns = measure(metrics, arrival, started_ns);
  if (!response.ok()) {
    metrics.errors.add();
    if (!transport_.closed()) log_failure(shared_, *info_, ApiKey(arrival.header.api_key), response.error());
  }
  respond(encode_response(arrival.header.id, response), arrival.kind, now_ns, memory);
  transport_.progress().notify_all();
}

void ServerConnection::respond(const Payload& frame, ApiKind kind, int64_t now_ns, AnswerMemory& memory) {
  if (shared_.access != nullptr && shared_.access->quotas().active())
    charge_response(*shared_.access, Instant{now_ns}, info_->session, kind, frame.size());
  if (memory.reserved() == 0 && frame.size() < OutputQueue::kCopyBelow) {
    send(frame, {});  // most small responses are written before this returns
    transport_.charge_if_unsent(*answers_);
  } else {
    send(frame, memory.settle(frame.size()));
  }
}

void ServerConnection::send(const Payload& frame, async::Reservation memory) {
  transport_.send(frame, std::move(memory), in_progress_ > 0 || !transport_.buffered().empty());
}

void ServerConnection::close() {
  transport_.close();
  requests_.request_stop();
}

void ServerConnection::make_way() {
  const Instant now = shared_.loop.now();
  const bool half =
      (writes_.bytes->others_wait() || others_.bytes->others_wait()) && transport_.receives_too_slowly(now);
  const bool untaken = answers_->others_wait() && transport_.sends_too_slowly(now);
  if (transport_.closed() || (!half && !untaken)) return;
  if (shared_.closed.open(now.ns)) {
    log_warn(
        "rpc",
        "connection closed peer={} connection={} suppressed={} error=\"reclaiming the memory held by {}\"",
        info_->peer, info_->id, shared_.closed.held_back(),
        half ? "a stalled request" : "responses that the client does not read");
  }
  transport_.close();
}

// The last frame. Other protocols have none.
Task<void> ServerConnection::say_failure(Error error) {
  if (protocol_ == nullptr) {
    const Payload frame = encode_server_failure(error);
    send(frame, answers_->charge(frame.size()));
  }
  co_await transport_.linger(Deadline::after(shared_.loop, kFarewell));
}

}  // namespace strom::rpc
