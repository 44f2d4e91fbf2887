#include "rpc/tls_handshakes.h"

#include "base/logging.h"
#include "rpc/frame.h"

namespace strom::rpc {

Slice tls_required_response(ByteView first_bytes) {
  const Error error = make_error(ErrorCode::kAuthenticate,
                                 "this listener requires TLS, but the client sent plaintext; connect Fluss "
                                 "clients through `strom proxy`, "
                                 "and pass --tls or --tls-ca to Strom's commands");
  if (first_bytes.size() < kFrameLengthSize + kRequestHeaderSize) return encode_server_failure(error);
  const RequestHeader header =
      decode_request_header(first_bytes.subspan<kFrameLengthSize, kRequestHeaderSize>());
  return encode_response(header.id, error).flatten();
}

void TlsHandshakes::start(std::unique_ptr<async::Connection> connection, ConnectionInfo info,
                          std::shared_ptr<const ListenerTls> listener, size_t room) {
  if (scope_.stopping()) return connection->close();
  if (!pending_.empty() && pending_.size() >= std::min(room, kMaxPending)) {
    async::StopSource* oldest = pending_.front();
    pending_.pop_front();
    oldest->request_stop();
  }
  scope_.spawn(run(std::move(connection), std::move(info), std::move(listener)));
}

async::Task<void> TlsHandshakes::run(std::unique_ptr<async::Connection> connection, ConnectionInfo info,
                                     std::shared_ptr<const ListenerTls> listener) {
  async::StopSource stop;
  async::StopCallback with_shard;
  with_shard.arm(
      &scope_.stop_source(), [](void* source) { static_cast<async::StopSource*>(source)->request_stop(); },
      &stop);
  pending_.push_back(&stop);
  const auto deadline = async::Deadline::after(scope_.loop(), listener->handshake_timeout, &stop);
  auto accepted = co_await tls::accept(std::move(connection), listener->context, deadline, listener->accept);
  pending_.remove(&stop);
  if (accepted.ok()) {
    if (accepted->connection == nullptr) co_return;
    listener->handshakes.add();
    info.encrypted = true;
    info.certificate_name = std::move(accepted->certificate_name);
    serve_(std::move(accepted->connection), std::move(info));
    co_return;
  }
  if (scope_.stopping()) co_return;
  listener->failures.add();
  std::string reason = accepted.error().message;
  if (accepted.code() == ErrorCode::kNetwork) {
    if (stop.stop_requested()) reason = "too many handshakes in progress";
    if (deadline.passed(scope_.loop())) reason = "timed out (security.ssl.handshake.timeout)";
  }
  if (failed_.open(scope_.loop().now().ns)) {
    log_warn("rpc", "TLS handshake failed listener={} peer={} suppressed={} error=\"{}\"", info.listener,
             info.peer, failed_.held_back(), reason);
  }
}

}  // namespace strom::rpc
