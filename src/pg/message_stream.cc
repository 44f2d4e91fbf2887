#include "pg/message_stream.h"

#include <algorithm>
#include <cstring>

#include "base/quantity.h"
#include "rpc/yield.h"
#include "tls/small_buffers.h"
#include "tls/stream.h"

namespace strom::pg {

using async::Deadline;
using async::Task;

namespace {

constexpr size_t kFirstInputBytes = 2 << 10;
// Larger buffers are released before the stream waits for the next message.
constexpr size_t kKeptBufferBytes = 8 << 10;
constexpr size_t kMaxReadAheadBytes = 32 << 10;

MutableBytes writable_bytes(std::string& buffer) {
  return {reinterpret_cast<uint8_t*>(buffer.data()), buffer.size()};
}

}  // namespace

pgwire::Diagnostic connection_lost() {
  return diagnostic(sqlstate::kConnectionFailure, "the connection to the client is lost");
}

MessageStream::MessageStream(async::EventLoop& loop, std::unique_ptr<async::Connection> connection,
                             async::StopSource& stop, SessionMemory& memory, Limits limits)
    : loop_(loop),
      connection_(std::move(connection)),
      stop_(stop),
      limits_(limits),
      peer_(connection_->peer()),
      charge_(memory) {}

std::string_view MessageStream::consume(size_t size) {
  const std::string_view bytes = buffered().substr(0, size);
  begin_ += bytes.size();
  return bytes;
}

bool MessageStream::make_room(size_t size) {
  if (begin_ > 0) {
    std::memmove(input_.data(), input_.data() + begin_, end_ - begin_);
    end_ -= std::exchange(begin_, 0);
  }
  if (end_ < input_.size()) return true;
  const size_t wanted = std::clamp(4 * end_, kFirstInputBytes, size + kFirstInputBytes);
  out_of_memory_ = charge_.resize(wanted);
  if (out_of_memory_) return false;
  std::string grown(wanted, '\0');
  std::memcpy(grown.data(), input_.data(), end_);
  input_.swap(grown);
  return true;
}

void MessageStream::release_buffers() {
  if (output_.capacity() > kKeptBufferBytes) output_.shrink_to_fit();
  if (read_ahead_.empty()) read_ahead_.shrink_to_fit();
  if (input_.size() <= kKeptBufferBytes || end_ - begin_ > kKeptBufferBytes) return;
  std::string(buffered()).swap(input_);
  begin_ = 0;
  end_ = input_.size();
  charge_.resize(end_);
}

Task<bool> MessageStream::fill(size_t size, async::Instant until) {
  if (!output_.empty() && !co_await flush()) co_return false;
  while (end_ - begin_ < size) {
    if (broken_ || stop_.stop_requested() || !make_room(size)) co_return false;
    const MutableBytes room = writable_bytes(input_).subspan(end_);
    if (!read_ahead_.empty()) {
      const size_t count = read_ahead_.copy(input_.data() + end_, room.size());
      read_ahead_.erase(0, count);
      end_ += count;
      continue;
    }
    const Result<size_t> count = co_await connection_->read(room, {until, &stop_});
    if (!count.ok() && (stop_.stop_requested() || loop_.now() >= until)) co_return false;
    broken_ = !count.ok() || *count == 0;
    if (!broken_) end_ += *count;
  }
  co_return true;
}

// `size` is that of the header until it is complete.
Failure MessageStream::check_header(size_t& size) const {
  const std::string_view bytes = buffered();
  if (!bytes.empty() && !std::string_view("BESPDQCHXFdcf").contains(bytes.front())) {
    return diagnostic(sqlstate::kProtocolViolation, "invalid frontend message type {}",
                      static_cast<uint8_t>(bytes.front()));
  }
  const Result<std::optional<size_t>> declared = pgwire::message_size(bytes);
  if (!declared.ok()) return diagnostic(sqlstate::kProtocolViolation, "{}", declared.error().message);
  size = declared->value_or(pgwire::kHeaderBytes);
  if (size <= limits_.message_bytes) return std::nullopt;
  return diagnostic(sqlstate::kLimitExceeded,
                    "a message of {} bytes exceeds the limit of {}; send less at a time, or raise "
                    "strom.postgres.max-message-size",
                    size, limits_.message_bytes);
}

std::optional<Message> MessageStream::take() {
  size_t size = 0;
  if (begin_ == end_ || check_header(size) || size > end_ - begin_) return std::nullopt;
  const std::string_view bytes = consume(size);
  return Message{bytes.front(), bytes.substr(pgwire::kHeaderBytes)};
}

Task<Failure> MessageStream::receive(Millis idle_timeout) {
  if (!output_.empty()) co_await flush();
  release_buffers();
  if (!co_await fill(1, loop_.now() + idle_timeout)) {
    co_return diagnostic(sqlstate::kIdleSession, "terminating connection due to idle-session timeout of {}",
                         format_duration(idle_timeout));
  }
  std::optional<async::Instant> until;
  while (true) {
    size_t size = 0;
    if (Failure failure = check_header(size)) co_return failure;
    if (size <= end_ - begin_) co_return std::nullopt;
    if (!until) until = loop_.now() + limits_.io_timeout;
    if (co_await fill(size, *until)) continue;
    if (out_of_memory_) co_return out_of_memory_;
    co_return diagnostic(sqlstate::kProtocolViolation,
                         "timed out after {} (strom.postgres.io-timeout) with {} of a message's {} bytes",
                         format_duration(limits_.io_timeout), end_ - begin_, size);
  }
}

Task<bool> MessageStream::send(Deadline deadline) {
  if (!broken_ && !output_.empty()) {
    std::vector<Slice> parts;
    parts.emplace_back(nullptr, as_bytes(output_));
    const Status sent = co_await connection_->write(std::move(parts), deadline);
    broken_ = broken_ || !sent.ok();
    stalled_ = !sent.ok() && deadline.passed(loop_);
  }
  output_.clear();
  co_return !broken_;
}

Task<bool> MessageStream::flush(async::Instant at_least_until) {
  return send({std::max(at_least_until, loop_.now() + limits_.io_timeout), &stop_});
}

Task<bool> MessageStream::watch(async::StopSource& done, async::StopSource& statement) {
  std::string piece(kFirstInputBytes, '\0');
  while (!broken_ && !done.stop_requested() && read_ahead_.size() < kMaxReadAheadBytes) {
    const Result<size_t> count =
        co_await connection_->read(writable_bytes(piece), Deadline::until_stopped(done));
    if (!count.ok() && done.stop_requested()) break;
    broken_ = !count.ok() || *count == 0;
    if (!broken_) read_ahead_.append(piece, 0, *count);
  }
  if (broken_) statement.request_stop();
  co_return broken_;
}

Task<Status> MessageStream::start_tls(std::shared_ptr<tls::Context> context, async::Instant until) {
  STROM_CHECK(begin_ == end_, "{} bytes of plaintext are buffered", end_ - begin_);
  auto accepted = co_await tls::accept(std::move(connection_), std::move(context), {until, &stop_});
  connection_ = accepted.ok() ? std::move(accepted->connection) : nullptr;
  broken_ = connection_ == nullptr;
  if (!broken_) tls::keep_buffers_small(*connection_);
  if (!accepted.ok()) co_return accepted.error();
  co_return broken_ ? Status(Error{ErrorCode::kNetwork, "the client sent nothing"}) : Status();
}

// Closing with unread input would reset the connection, and the client could lose the reason.
Task<void> MessageStream::close(Failure reason) {
  constexpr async::Duration kLinger = std::chrono::seconds(2);
  constexpr async::Duration kQuiet = std::chrono::milliseconds(100);
  if (reason) pgwire::write_diagnostic(output_, pgwire::Severity::kFatal, *reason);
  const Deadline deadline = Deadline::after(loop_, stop_.stop_requested() ? kQuiet : kLinger);
  if (co_await send(deadline) && reason && !stop_.stop_requested()) {
    input_.resize(std::max(input_.size(), kKeptBufferBytes));
    while (!deadline.passed(loop_) && !stop_.stop_requested()) {
      const Result<size_t> count =
          co_await connection_->read(writable_bytes(input_), deadline.earlier(loop_.now() + kQuiet));
      if (!count.ok() || *count == 0) break;
      co_await rpc::Yield{loop_};
    }
  }
  if (connection_ != nullptr) connection_->close();
}

}  // namespace strom::pg
