// Relay: follows the frames of one proxied connection, in whatever pieces they arrive. Requests and most
// responses pass through as they come; only a response with addresses is collected, to be rewritten. Pure;
// one thread. Format: docs/formats/rpc.md.
#pragma once

#include <map>
#include <optional>

#include "proxy/addresses.h"
#include "rpc/frame.h"

namespace strom::proxy {

class Relay {
 public:
  static constexpr size_t kMaxCollectedBytes = 64 << 20;  // of one response with addresses
  static constexpr size_t kMaxAwaited = 4096;             // open requests for such responses

  explicit Relay(MapAddress map) : map_(std::move(map)) {}

  // The next bytes from the client, before they are forwarded unchanged. An error ends the connection.
  Status from_client(ByteView bytes);
  // The next bytes from the server; returns what to send to the client. An error ends the connection. A
  // response that cannot be rewritten is replaced by an error response.
  Result<rpc::Payload> from_server(const Slice& bytes);

  // Known once the first header is complete.
  std::optional<rpc::RequestId> first_request() const { return first_request_; }

 private:
  Status begin_request();
  void begin_response(rpc::Payload& out);
  void end_response(rpc::Payload& out);

  struct Awaited {
    rpc::ApiKey api;
    rpc::RequestId id;
    bool too_large = false;
  };

  MapAddress map_;
  std::optional<rpc::RequestId> first_request_;
  std::map<rpc::RequestId, rpc::ApiKey> awaited_;
  Buffer request_head_;
  size_t request_left_ = 0;  // of the current body
  Buffer response_head_;
  size_t response_left_ = 0;
  std::optional<Awaited> collecting_;
  Buffer collected_;
};

}  // namespace strom::proxy
