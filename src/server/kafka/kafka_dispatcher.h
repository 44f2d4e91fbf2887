// KafkaDispatcher: from a Kafka request's key to its handler. A request that is malformed, or has a key or
// version that is not served, closes its connection, since Kafka has no response for it. Lives on: one shard.
// Handlers are registered before the first request.
#pragma once

#include <functional>
#include <map>

#include "kafka/messages/api_versions.h"
#include "rpc/protocol.h"
#include "server/kafka/kafka_call.h"

namespace strom::server {

class KafkaDispatcher final : public rpc::Protocol {
 public:
  // Gets the bytes of the message, which follow the client ID in their buffer, and returns what
  // rpc::Protocol::serve() does.
  using FrameHandler = std::function<async::Task<rpc::Response>(KafkaCall call, Slice message)>;

  explicit KafkaDispatcher(KafkaShard& shard) : shard_(shard) {}

  // `handler(KafkaCall, Request)` returns a Task<Result<Response message>>, made by a named coroutine that
  // takes its arguments by value. An error closes the connection, so errors belong in the response.
  template <class Request, class Handler>
  void on(Handler handler) {
    // NOLINTNEXTLINE(performance-unnecessary-value-param): Most handlers keep the call.
    on_frame(Request::kKey, [handler = std::move(handler)](KafkaCall call, Slice message) {
      Result<Request> request =
          kafka::decode<Request>(Request::kKey, call.header.version, std::move(message));
      if (!request.ok()) return async::ready<rpc::Response>(invalid(call.header, request.error()));
      kafka::RequestHeader header{call.header.key, call.header.version, call.header.correlation_id};
      return encoded(std::move(header), handler(std::move(call), *std::move(request)));
    });
  }
  // For a handler that makes its own frame. The key needs a rule in access_rules.cc.
  void on_frame(kafka::ApiKey key, FrameHandler handler);
  // The reason for closing a connection whose request cannot be decoded.
  static Error invalid(const kafka::RequestHeader& header, const Error& reason);

  // Sets what serves a connection on a SASL listener until it has logged in. Without it, they are closed.
  using MakeLogin = std::function<std::unique_ptr<rpc::ProtocolLogin>(const rpc::ConnectionInfo& connection)>;
  void on_login(MakeLogin make) { make_login_ = std::move(make); }

  // Returns the whole response to an ApiVersions request of any version. Any thread.
  Slice api_versions(kafka::RequestHeader request) const;

  const Traits* traits(int16_t api_key) const override;
  async::Task<rpc::Response> serve(rpc::RequestHeader header, rpc::RequestContext context,
                                   Slice body) override;
  std::unique_ptr<rpc::ProtocolLogin> begin_login(const rpc::ConnectionInfo& connection) const override;

 private:
  struct Route {
    const KafkaRule* rule = nullptr;
    FrameHandler handler;
    rpc::RequestMetrics metrics;
    Traits traits;
  };

  template <class Response>
  static async::Task<rpc::Response> encoded(kafka::RequestHeader header, async::Task<Result<Response>> task) {
    Result<Response> response = co_await std::move(task);
    if (!response.ok()) co_return std::move(response).error();
    co_return kafka::encode_response(header, *std::move(response));
  }

  KafkaShard& shard_;
  std::map<kafka::ApiKey, Route> routes_;
  MakeLogin make_login_;
};

}  // namespace strom::server
