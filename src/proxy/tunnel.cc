#include "proxy/tunnel.h"

#include "rpc/yield.h"

namespace strom::proxy {
namespace {

using async::Deadline;
using async::Task;

constexpr size_t kTunnelBuffer = 128 * 1024;
constexpr async::Duration kFirstRequestTimeout = std::chrono::seconds(30);
constexpr async::Duration kStalledWriteTimeout = std::chrono::minutes(10);
constexpr async::Duration kRefusalLinger = std::chrono::seconds(1);

std::vector<Slice> parts_of(const rpc::Payload& payload) {
  return {payload.parts().begin(), payload.parts().end()};
}

// The slice is empty at the end of the stream. Reuses `buffer` once no slice of it is left.
Task<Result<Slice>> read_slice(async::Connection& from, SharedBuffer& buffer, Deadline deadline) {
  if (buffer.owner().use_count() != 1) buffer = SharedBuffer(kTunnelBuffer);
  const size_t count = STROM_CO_TRY(co_await from.read(buffer.bytes(), deadline));
  co_return Slice(buffer).sub(0, count);
}

}  // namespace

Task<Status> Tunnel::run(Connect connect, async::StopSource& stop) {
  async::StopCallback with_proxy;
  with_proxy.arm(&stop, [](void* self) { static_cast<Tunnel*>(self)->scope_.request_stop(); }, this);
  const Status served = co_await serve(std::move(connect));
  client_->close();
  if (server_ != nullptr) server_->close();
  co_await scope_.stop();
  co_return served;
}

Task<Status> Tunnel::serve(Connect connect) {
  rpc::Payload first;
  if (!co_await read_first_request(first)) co_return failure_;
  auto connected = co_await connect(scope_.until_stopped());
  if (!connected.ok()) {
    if (connected.code() == ErrorCode::kAuthenticate) co_await refuse(connected.error());
    co_return connected.error();
  }
  server_ = std::move(*connected);
  scope_.spawn(forward_requests(std::move(first)));
  co_await forward_responses();
  if (failure_.code() == ErrorCode::kAuthenticate) {
    co_await scope_.stop();
    co_await refuse(failure_.error());
  }
  co_return failure_;
}

// The server is contacted only for a client that speaks the protocol.
Task<bool> Tunnel::read_first_request(rpc::Payload& first) {
  const Deadline deadline = scope_.deadline_after(kFirstRequestTimeout);
  uint8_t head[rpc::kFrameLengthSize + rpc::kRequestHeaderSize];
  for (MutableBytes missing = head; !missing.empty();) {
    const Result<size_t> count = co_await client_->read(missing, deadline);
    if (!count.ok() || *count == 0) co_return false;
    missing = missing.subspan(*count);
  }
  first.add(Slice::copy(head));
  failure_ = relay_.from_client(head);
  co_return failure_.ok();
}

Task<void> Tunnel::forward_requests(rpc::Payload first) {
  SharedBuffer buffer;
  Status written = co_await server_->write(parts_of(first), scope_.deadline_after(kStalledWriteTimeout));
  while (written.ok() && !scope_.stopping()) {
    Result<Slice> bytes = co_await read_slice(*client_, buffer, scope_.until_stopped());
    if (!bytes.ok() || bytes->empty()) break;
    if (const Status followed = relay_.from_client(bytes->view()); !followed.ok()) {
      failure_ = followed;
      break;
    }
    written = co_await server_->write(parts_of(*bytes), scope_.deadline_after(kStalledWriteTimeout));
    co_await rpc::Yield{scope_.loop()};  // a busy connection never has to wait otherwise
  }
  // After a failed write, the server's last response may still be on its way to the client.
  if (!written.ok()) co_await async::sleep_for(scope_.loop(), kRefusalLinger, &scope_.stop_source());
  scope_.request_stop();
}

Task<void> Tunnel::forward_responses() {
  SharedBuffer buffer;
  while (!scope_.stopping()) {
    const Result<Slice> bytes = co_await read_slice(*server_, buffer, scope_.until_stopped());
    if (bytes.code() == ErrorCode::kAuthenticate) failure_ = bytes.error();
    if (!bytes.ok() || bytes->empty()) co_return;
    const Result<rpc::Payload> out = relay_.from_server(*bytes);
    if (!out.ok()) {
      failure_ = out.error();
      co_return;
    }
    const Status written =
        co_await client_->write(parts_of(*out), scope_.deadline_after(kStalledWriteTimeout));
    if (!written.ok()) co_return;
    co_await rpc::Yield{scope_.loop()};
  }
}

// A rejected certificate becomes the error of the client's first request, so that its user sees the reason.
Task<void> Tunnel::refuse(Error error) {
  error.message = "strom proxy: " + error.message;
  const Deadline deadline = Deadline::after(scope_.loop(), kRefusalLinger);
  const rpc::Payload frame = rpc::encode_response(*relay_.first_request(), error);
  if (const Status written = co_await client_->write(parts_of(frame), deadline); !written.ok()) co_return;
  // Closing with unread input would reset the connection.
  SharedBuffer buffer;
  while (!deadline.passed(scope_.loop())) {
    const Result<Slice> bytes = co_await read_slice(*client_, buffer, deadline);
    if (!bytes.ok() || bytes->empty()) co_return;
  }
}

}  // namespace strom::proxy
