#include "rpc/transport.h"

#include <algorithm>

#include "base/logging.h"
#include "rpc/yield.h"

namespace strom::rpc {
namespace {

// Bodies are received, and responses sent, in pieces of at most this size, so that a stalled client is
// noticed. Small pieces are expensive: with 128 KiB a scan takes 1.5 times as long.
constexpr size_t kTransportPiece = 1024 * 1024;
constexpr size_t kFirstBodyPiece = 16 * 1024;

// A body that returns its bytes to the budget when its last slice is gone.
struct ReservedBody {
  async::Reservation reservation;
  SharedBuffer bytes;
};

}  // namespace

Transport::Transport(async::EventLoop& loop, const Limits& limits, const RpcMetrics& metrics,
                     std::unique_ptr<async::Connection> connection, ByteView received)
    : loop_(loop),
      limits_(limits),
      metrics_(metrics),
      connection_(std::move(connection)),
      input_(*connection_),
      writer_(loop),
      progress_(loop),
      last_activity_(loop.now()) {
  std::ranges::copy(received, input_.room().begin());
  input_.filled(received.size());
}

void Transport::received(size_t count) {
  input_.filled(count);
  last_activity_ = loop_.now();
  metrics_.bytes_in.add(static_cast<int64_t>(count));
}

// Memory is reserved piece by piece, so that half a request holds no more than it has sent.
async::Task<Result<Slice>> Transport::read_body(size_t size, async::Account& memory,
                                                async::StopSource& stop) {
  auto owner = std::make_shared<ReservedBody>(async::Reservation(), SharedBuffer(size));
  const MutableBytes bytes = owner->bytes.bytes();
  connection_->expect(size - std::min(size, buffered().size()));
  for (size_t done = 0; done < size;) {
    if (done == owner->reservation.amount()) {
      const size_t next = std::clamp(std::max(done, buffered().size()), kFirstBodyPiece, kTransportPiece);
      auto more = memory.try_reserve(std::min(next, size - done));
      // Wait for all that is missing: two half-read bodies might otherwise wait for each other.
      if (!more) more = co_await memory.reserve(size - done, async::Deadline::until_stopped(stop));
      if (!more) co_return make_error(ErrorCode::kNetwork, "the server is shutting down");
      owner->reservation.add(std::move(*more));
    }
    const MutableBytes piece =
        bytes.subspan(done, std::min(owner->reservation.amount() - done, kTransportPiece));
    const size_t taken = input_.take(piece);
    if (taken < piece.size()) {
      receiving_.begin(loop_.now());
      const Status read = co_await input_.read_exactly(piece.subspan(taken), loop_, limits_.patience, &stop);
      receiving_.end(loop_.now(), piece.size() - taken);
      if (!read.ok()) co_return read.error();
      metrics_.bytes_in.add(static_cast<int64_t>(piece.size() - taken));
    }
    done += piece.size();
  }
  last_activity_ = loop_.now();
  co_return Slice(std::move(owner), bytes);
}

void Transport::send(const Payload& frame, async::Reservation memory, bool more_follows) {
  if (closed_) return;
  output_.add(frame);
  unsent_.push_back({frame.size(), std::move(memory)});
  if (writing_) return;
  writing_ = true;  // it may end at once
  if (!writer_.spawn(write_output(more_follows))) writing_ = false;
}

void Transport::charge_if_unsent(async::Account& account) {
  if (closed_ || unsent_.empty()) return;
  UnsentFrame& last = unsent_.back();
  last.memory.add(account.charge(last.bytes_left));
}

// Not a coroutine, since every response uses it.
async::Task<Status> Transport::write_piece() {
  const async::Instant now = loop_.now();
  const async::Deadline deadline{now + limits_.max_idle};
  sending_.begin(now);
  if (output_.starts_with_range()) {
    async::FileRange range = output_.take_range(kTransportPiece);
    writing_bytes_ = range.size;
    return async::send_range(*connection_, loop_, std::move(range), deadline);
  }
  const size_t before = output_.size();
  std::vector<Slice> piece = output_.take(kTransportPiece);
  writing_bytes_ = before - output_.size();
  if (output_.starts_with_range()) return connection_->write_prefix(std::move(piece), deadline);
  return connection_->write(std::move(piece), deadline);
}

async::Task<void> Transport::write_output(bool more_follows) {
  if (more_follows) co_await Yield{loop_};
  while (!output_.empty()) {
    const Status written = co_await write_piece();
    last_activity_ = loop_.now();
    sending_.end(last_activity_, writing_bytes_);
    metrics_.bytes_out.add(static_cast<int64_t>(writing_bytes_));
    release_sent(writing_bytes_);
    writing_bytes_ = 0;
    if (!written.ok()) {
      if (written.code() == ErrorCode::kLogStorage)
        log_warn("rpc", "connection closed peer={} error=\"{}\"", connection_->peer(),
                 written.error().message);
      close();  // ends the reader, too
      output_ = {};
      unsent_.clear();
    }
    progress_.notify_all();
  }
  writing_ = false;
  progress_.notify_all();
}

// A frame's memory is released when all of it is written.
void Transport::release_sent(size_t bytes) {
  auto first = unsent_.begin();
  while (bytes > 0) {
    const size_t count = std::min(bytes, first->bytes_left);
    first->bytes_left -= count;
    bytes -= count;
    if (first->bytes_left == 0) ++first;
  }
  unsent_.erase(unsent_.begin(), first);
}

async::Task<void> Transport::linger(async::Deadline deadline) {
  while (writing_) {
    if (co_await progress_.wait(deadline) != async::WaitResult::kReady) co_return;
  }
  Buffer scratch(16 * 1024);
  while (!closed_) {
    const Result<size_t> count = co_await connection_->read(scratch, deadline);
    if (!count.ok() || *count == 0 || deadline.passed(loop_)) co_return;
  }
}

void Transport::close() {
  closed_ = true;
  connection_->close();
}

}  // namespace strom::rpc
