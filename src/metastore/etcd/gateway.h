// Gateway: HTTP requests to the members of etcd. One endpoint is in use until a request to it fails. Lives
// on: the loop it was opened for.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "async/runtime.h"
#include "metastore/etcd/config.h"
#include "metastore/etcd/messages.h"
#include "metastore/etcd/response_parser.h"
#include "tls/context.h"

namespace strom::metastore::etcd {

inline constexpr std::string_view kTransactionPath = "/v3/kv/txn";
inline constexpr std::string_view kRangePath = "/v3/kv/range";
// The time that a working member gets for a small request.
inline constexpr async::Duration kAnswerTime = std::chrono::seconds(2);

struct Request {
  Request(std::string_view to, std::string json, bool only_with_leader = true)
      : path(to), body(Slice::own(std::move(json))), needs_leader(only_with_leader) {}

  std::string path;
  Slice body;  // empty for a GET
  // A member without a leader refuses such a request, or ends its stream, instead of staying silent.
  bool needs_leader;
};

// Parses [http[s]://]host:port.
Result<async::Address> parse_endpoint(std::string_view text);

// Reads what arrives next on `connection` into `parser`.
async::Task<Status> receive(async::Connection& connection, ResponseParser& parser, async::Deadline deadline);

class Gateway {
 public:
  // kInvalidConfig for a wrong endpoint or certificate file. It does not connect.
  static async::Task<Result<std::shared_ptr<Gateway>>> open(async::Runtime& runtime, async::EventLoop& loop,
                                                            EtcdConfig config);

  // Tries the endpoints in turn until the deadline, so the request may run more than once.
  async::Task<Result<Response>> call(Request request, async::Deadline deadline);
  // Sends the request once, to the endpoint in use. A larger `round` allows it more time.
  async::Task<Result<Response>> attempt(Request request, size_t round, async::Deadline deadline);
  // Sends the request to one member. A failure does not change the endpoint in use.
  async::Task<Result<Response>> ask(async::Address member, Request request, async::Deadline deadline);
  async::Task<Result<std::string>> fetch(async::Address member, Request request, async::Deadline deadline);
  // Sends the request on a new connection to the endpoint in use. The caller reads the response.
  async::Task<Result<std::unique_ptr<async::Connection>>> stream(Request request);

  // Counts the changes of the endpoint in use.
  uint64_t generation() const { return generation_; }
  // Moves on to the next endpoint, unless that has happened since `generation`.
  void fail_over(uint64_t generation, const Error& reason);
  void on_failover(std::function<void()> moved) { moved_ = std::move(moved); }
  // False once every endpoint has failed since the last response.
  bool connected() const { return failures_ < endpoints_.size(); }
  Error unavailable(const Error& reason) const;

  // stop() ends every wait for one of these deadlines.
  async::Deadline after(async::Duration time) { return async::Deadline::after(loop_, time, &stop_); }
  async::Deadline patience() { return after(config_.connection_timeout); }
  void stop();
  bool stopped() const { return stop_.stop_requested(); }

  async::EventLoop& loop() const { return loop_; }
  const EtcdConfig& config() const { return config_; }
  const std::vector<async::Address>& endpoints() const { return endpoints_; }
  const async::Address& endpoint() const { return endpoints_[generation_ % endpoints_.size()]; }

 private:
  Gateway(async::Runtime& runtime, async::EventLoop& loop, EtcdConfig config)
      : runtime_(runtime), loop_(loop), config_(std::move(config)) {}

  async::Task<Result<std::unique_ptr<async::Connection>>> connect(async::Address member,
                                                                  async::Deadline deadline);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  const EtcdConfig config_;
  std::vector<async::Address> endpoints_;
  std::shared_ptr<tls::Context> tls_;
  async::Instant next_reload_;
  std::multimap<async::Address, std::unique_ptr<async::Connection>> idle_;
  uint64_t generation_ = 0;
  size_t failures_ = 0;
  bool was_connected_ = false;
  std::function<void()> moved_ = [] {};
  async::StopSource stop_;
};

}  // namespace strom::metastore::etcd
