// ServerConnection: one connection of a client, from the first byte to the last. Reads frames, starts each
// request in the order of arrival, writes the answers in the order in which they are ready.
//
//   Transport --frame--> Dispatcher --> task --response--> Transport
//
// Stops reading while the client has too many open requests, does not take its answers, or has its share of
// the shard's memory in use. A frame that can't be one (negative, too short, too long) or stays half: server
// failure, then the end. Between two requests, it may leave for the shard that has their data, where another
// ServerConnection goes on. With another protocol (protocol.h), responses keep the order of the requests.
// Lives on: one shard. Format: docs/formats/rpc.md. Upstream
// counterpart: NettyServerHandler.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "async/budget.h"
#include "async/net.h"
#include "async/scope.h"
#include "base/log_gate.h"
#include "rpc/affinity.h"
#include "rpc/dispatcher.h"
#include "rpc/frame.h"
#include "rpc/limits.h"
#include "rpc/metrics.h"
#include "rpc/transport.h"

namespace strom::auth {
class AccessControl;
}  // namespace strom::auth

namespace strom::rpc {

class Protocol;

// A shard's memory for one class of requests.
struct RequestReserve {
  std::shared_ptr<async::Budget> bytes;
  std::shared_ptr<async::Budget> requests;
};

// What one connection has of it.
struct RequestAccounts {
  explicit RequestAccounts(const RequestReserve& reserve)
      : bytes(reserve.bytes->open_account()), requests(reserve.requests->open_account()) {}
  std::shared_ptr<async::Account> bytes;
  std::shared_ptr<async::Account> requests;
};

// What the connections of a shard share. Outlives them.
struct ConnectionShared {
  // `scarce` is called when a request begins to wait for memory. `take_place` gets one for a connection on
  // another shard, if there is room.
  ConnectionShared(async::EventLoop& loop, size_t shard, const Dispatcher& dispatcher, const Limits& limits,
                   RpcMetrics metrics, const std::function<void()>& scarce,
                   std::function<bool(size_t shard)> take_place);
  bool memory_is_scarce() const {
    return writes.bytes->is_scarce() || others.bytes->is_scarce() || answers->is_scarce();
  }

  async::EventLoop& loop;
  size_t shard;
  const Dispatcher& dispatcher;
  Limits limits;
  RpcMetrics metrics;
  RequestReserve writes;
  RequestReserve others;
  std::shared_ptr<async::Budget> answers;
  std::function<bool(size_t shard)> take_place;
  auth::AccessControl* access = nullptr;                    // for quotas; may be null
  Protocol* protocol = nullptr;                             // of connections with `other_protocol`
  LogGate refused;                                          // connections beyond the limit
  LogGate closed;                                           // connections that did what none may
  std::map<std::pair<int16_t, ErrorCode>, LogGate> failed;  // requests, by key and code: what went wrong here
};

// A connection between two requests, as it goes from shard to shard.
struct MovingConnection {
  std::unique_ptr<async::Connection> connection;
  std::shared_ptr<const ConnectionInfo> info;
  Buffer received = {};  // what nobody has looked at yet
  std::shared_ptr<void> fetch_sessions = nullptr;
};

class ServerConnection {
 public:
  ServerConnection(ConnectionShared& shared, MovingConnection from);

  // Returns when all requests have ended and the connection is closed, soon after `stop`, or when it has a
  // place on another shard.
  async::Task<void> serve(async::StopSource& stop);
  // That shard.
  std::optional<size_t> leaves_for() const { return leaves_for_; }
  // To be called then, once.
  MovingConnection move_to(async::EventLoop& target);

  // Others wait for memory: closes the connection if its client keeps some, because it is too slow to send a
  // request, or to take its answers.
  void make_way();

  const ConnectionInfo& info() const { return *info_; }
  bool awaits_write_memory() const { return writes_.bytes->waiting() > 0; }
  // Without sending the responses that are still to come.
  void close();

 private:
  // How reading ends: with the reason of a server failure, or without a word (closed, idle, stopped).
  using End = std::optional<Error>;
  struct Arrival {
    RequestHeader header;
    size_t body_size = 0;
    int64_t at_ns = 0;
    bool from_follower = false;  // for metrics
    ApiKind kind = ApiKind::kAdmin;
  };

  async::Task<End> read_requests();
  async::Task<bool> wait_for_room();
  async::Task<bool> wait_for_head(End& end);
  async::Task<bool> can_leave_for(size_t shard);
  async::Task<bool> comes_to_rest();
  async::Task<bool> start_request(Arrival arrival, End& end);
  ApiKind kind_of(int16_t api_key) const;
  RequestContext context_for(const RequestHeader& header, std::shared_ptr<AnswerMemory> memory);
  async::Task<Response> dispatch(const RequestHeader& header, Slice body,
                                 std::shared_ptr<AnswerMemory> memory);
  async::Task<void> run_request(Arrival arrival, Slice body, async::Reservation slot);
  void answer(const Arrival& arrival, int64_t started_ns, const Response& response, AnswerMemory& memory);
  // Returns the time.
  int64_t measure(const RequestMetrics& metrics, const Arrival& arrival, int64_t started_ns) const;
  void respond(const Payload& frame, ApiKind kind, int64_t now_ns, AnswerMemory& memory);
  void send(const Payload& frame, async::Reservation memory);
  void log_closed(const Error& reason);
  async::Task<void> say_failure(Error error);
  bool has_room() const;
  bool is_idle_at(async::Instant now) const;
  // connection_protocol.cc
  async::Task<bool> wait_for_turn(End& end);
  async::Task<void> run_in_order(Arrival arrival, Slice body, async::Reservation slot);

  ConnectionShared& shared_;
  Transport transport_;
  std::shared_ptr<const ConnectionInfo> info_;
  RequestAccounts writes_;
  RequestAccounts others_;
  std::shared_ptr<async::Account> answers_;
  async::TaskScope requests_;
  size_t in_progress_ = 0;
  size_t fetches_ = 0;  // of those in progress
  Affinity affinity_;
  std::optional<size_t> leaves_for_;
  Protocol* const protocol_;  // null for Fluss's, which needs neither of the next two
  uint64_t answered_ = 0;
  bool runs_alone_ = false;               // the request in progress is not pipelined
  std::shared_ptr<void> fetch_sessions_;  // see RequestContext
};

}  // namespace strom::rpc
