#include "tls/stream.h"

#include <algorithm>

#include "base/logging.h"
#include "tls/engine.h"
#include "tls/small_buffers.h"

namespace strom::tls {
namespace {

using async::Connection;
using async::Deadline;
using async::Task;

constexpr uint8_t kAlertRecord = 21;
constexpr uint8_t kHandshakeRecord = 22;
// Plaintext per write to the socket. The ciphertext is then still in the CPU cache when the kernel copies it.
constexpr size_t kWriteChunk = 16 * Engine::kRecordSize;
constexpr size_t kMaxHandshakeBytes = 256 * 1024;

// A position in the parts of a write.
class Plaintext {
 public:
  explicit Plaintext(const std::vector<Slice>& parts) : parts_(parts) {
    for (const Slice& part : parts) left_ += part.size();
  }
  size_t left() const { return left_; }

  // The next `size` bytes: in place if one part has them all, else gathered in `scratch`.
  ByteView take(size_t size, MutableBytes scratch) {
    const ByteView first = take_contiguous(size);
    if (first.size() == size) return first;
    auto end = std::ranges::copy(first, scratch.begin()).out;
    for (size_t done = first.size(); done < size;) {
      const ByteView next = take_contiguous(size - done);
      end = std::ranges::copy(next, end).out;
      done += next.size();
    }
    return scratch.first(size);
  }

 private:
  ByteView take_contiguous(size_t most) {
    while (current_.empty()) current_ = parts_[next_++].view();
    const ByteView taken = current_.first(std::min(most, current_.size()));
    current_ = current_.subspan(taken.size());
    left_ -= taken.size();
    return taken;
  }

  const std::vector<Slice>& parts_;
  size_t next_ = 0;
  ByteView current_;
  size_t left_ = 0;
};

// Fills whole records, so that small parts do not cost one each.
Status encrypt_chunk(Engine& engine, Plaintext& plaintext) {
  uint8_t scratch[Engine::kRecordSize];
  size_t chunk = std::min(plaintext.left(), kWriteChunk);
  engine.expect_plaintext(chunk);
  while (chunk > 0) {
    const size_t size = std::min(chunk, Engine::kRecordSize);
    STROM_TRY(engine.encrypt(plaintext.take(size, scratch)));
    chunk -= size;
  }
  return {};
}

Task<Status> send_slice(Connection& connection, Slice bytes, Deadline deadline) {
  std::vector<Slice> parts;
  if (!bytes.empty()) parts.push_back(std::move(bytes));
  return connection.write(std::move(parts), deadline);
}

class Stream final : public Connection {
 public:
  Stream(std::unique_ptr<Connection> inner, std::unique_ptr<Engine> engine)
      : inner_(std::move(inner)), engine_(std::move(engine)) {}

  Task<Result<size_t>> read(MutableBytes into, Deadline deadline) override {
    while (!closed_) {
      const Result<std::optional<size_t>> decrypted = engine_->decrypt(into);
      if (!decrypted.ok()) co_return failed(decrypted.error());
      if (*decrypted) co_return **decrypted;
      const size_t count = STROM_CO_TRY(co_await inner_->read(engine_->input_room(), deadline));
      if (count == 0) co_return count;
      engine_->received(count);
    }
    co_return closed();
  }

  // The engine may hold some of the bytes already.
  void expect(size_t bytes) override {
    inner_->expect(bytes - std::min(bytes, engine_->input().size() + Engine::kRecordSize));
  }

  Task<Status> write(std::vector<Slice> parts, Deadline deadline) override {
    Plaintext plaintext(parts);
    while (plaintext.left() > 0) {
      if (closed_) co_return closed();
      if (const Status encrypted = encrypt_chunk(*engine_, plaintext); !encrypted.ok()) {
        co_return failed(encrypted.error());
      }
      STROM_CO_TRY(co_await send_slice(*inner_, engine_->take_output(), deadline));
    }
    co_return Status();
  }

  void close() override {
    closed_ = true;
    inner_->close();
  }

  std::unique_ptr<Connection> move_to(async::EventLoop& target) override {
    auto moved = std::make_unique<Stream>(inner_->move_to(target), std::move(engine_));
    moved->closed_ = std::exchange(closed_, true);
    return moved;
  }

  std::string peer() const override { return inner_->peer(); }
  Engine& engine() { return *engine_; }

 private:
  Error failed(const Error& error) const {
    return make_error(error.code, Cause::kTls, "TLS connection with {} failed: {}", peer(), error.message);
  }
  Error closed() const { return make_error(ErrorCode::kNetwork, "the connection with {} is closed", peer()); }

  std::unique_ptr<Connection> inner_;
  std::unique_ptr<Engine> engine_;
  bool closed_ = false;
};

Task<Status> run_handshake(Connection& connection, Engine& engine, Deadline deadline) {
  for (size_t total = engine.input().size(); total <= kMaxHandshakeBytes;) {
    const Result<bool> done = engine.handshake();
    const Status sent = co_await send_slice(connection, engine.take_output(), deadline);
    if (!done.ok()) co_return done.error();
    if (!sent.ok() || *done) co_return sent;
    const size_t count = STROM_CO_TRY(co_await connection.read(engine.input_room(), deadline));
    if (count == 0) co_return make_error(ErrorCode::kNetwork, "the peer closed the connection");
    engine.received(count);
    const uint8_t type = engine.input().front();
    if (total == 0 && type != kHandshakeRecord && type != kAlertRecord) {
      co_return make_error(ErrorCode::kAuthenticate,
                           "the server responded in plaintext; disable TLS, or use the port of a listener in "
                           "security.ssl.enabled.listeners");
    }
    total += count;
  }
  co_return make_error(ErrorCode::kNetwork, "the handshake exceeds the limit of {} bytes",
                       kMaxHandshakeBytes);
}

// Closing with unread input would reset the connection, and the peer might lose the reason for the refusal.
Task<void> drain(Connection& connection, Deadline deadline) {
  Buffer scratch(4096);
  for (size_t total = 0; total <= kMaxHandshakeBytes;) {
    const Result<size_t> count = co_await connection.read(scratch, deadline);
    if (!count.ok() || *count == 0) break;
    total += *count;
  }
}

// Returns false if the peer sent nothing.
Task<Result<bool>> accept_handshake(Connection& connection, Engine& engine, const AcceptOptions& options,
                                    Deadline deadline) {
  const Result<size_t> count = co_await connection.read(engine.input_room(), deadline);
  if (!count.ok() || *count == 0) co_return false;
  engine.received(*count);
  Status status;
  if (engine.input().front() == kHandshakeRecord) {
    status = co_await run_handshake(connection, engine, deadline);
  } else {
    const Slice reply = options.plaintext_reply ? options.plaintext_reply(engine.input()) : Slice();
    STROM_CO_TRY(co_await send_slice(connection, reply, deadline));
    status =
        make_error(ErrorCode::kAuthenticate, "the client sent plaintext, and this listener requires TLS");
    if (reply.empty()) co_return status.error();
  }
  if (status.code() == ErrorCode::kAuthenticate) co_await drain(connection, deadline);
  if (!status.ok()) co_return status.error();
  if (options.require_certificate && engine.peer_name().empty()) {
    co_return make_error(ErrorCode::kAuthenticate,
                         "the client certificate has no usable name; expected one common name of at most 256 "
                         "printable bytes, or a subject alternative name");
  }
  co_return true;
}

}  // namespace

void keep_buffers_small(Connection& connection) {
  dynamic_cast<Stream&>(connection).engine().keep_buffers_small();
}

Task<Result<Accepted>> accept(std::unique_ptr<Connection> connection, std::shared_ptr<Context> context,
                              Deadline deadline, AcceptOptions options) {
  auto engine = Engine::server(*context, options.require_certificate);
  Result<bool> done = false;
  if (engine.ok()) done = co_await accept_handshake(*connection, **engine, options, deadline);
  if (done.ok() && *done) {
    std::string name = (*engine)->peer_name();
    co_return Accepted{std::make_unique<Stream>(std::move(connection), std::move(*engine)), std::move(name)};
  }
  connection->close();
  if (!engine.ok()) co_return engine.error();
  if (!done.ok()) co_return done.error();
  co_return Accepted{};
}

Task<Result<std::unique_ptr<Connection>>> connect(std::unique_ptr<Connection> connection,
                                                  std::shared_ptr<Context> context, std::string host,
                                                  Deadline deadline) {
  if (context->settings().reload_on_connect) {
    if (const Result<bool> reloaded = context->reload(); !reloaded.ok()) {
      log_warn("tls", "certificate reload failed, keeping the previous one error=\"{}\"",
               reloaded.error().message);
    }
  }
  auto engine = Engine::client(*context, host);
  Status status = engine.ok() ? Status() : Status(engine.error());
  if (status.ok()) status = co_await run_handshake(*connection, **engine, deadline);
  if (status.ok()) {
    co_return std::unique_ptr<Connection>(
        std::make_unique<Stream>(std::move(connection), std::move(*engine)));
  }
  connection->close();
  co_return make_error(status.code(), Cause::kTls, "TLS handshake with {} failed: {}", connection->peer(),
                       status.error().message);
}

}  // namespace strom::tls
