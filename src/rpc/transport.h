// Transport: the byte level of an accepted connection, for any request protocol. It reads ahead, reads bodies
// into reserved memory, gathers responses into vectored writes, and measures how slow the client is. Framing
// and dispatch are its owner's (connection.h); TLS is below it (tls/stream.h). Lives on: one shard.
#pragma once

#include <memory>
#include <vector>

#include "async/budget.h"
#include "async/net.h"
#include "async/scope.h"
#include "rpc/frame_input.h"
#include "rpc/limits.h"
#include "rpc/metrics.h"
#include "rpc/output_queue.h"
#include "rpc/pace.h"

namespace strom::rpc {

class Transport {
 public:
  // `limits` and `metrics` outlive it. `received`: bytes that were read from the connection but not consumed.
  Transport(async::EventLoop& loop, const Limits& limits, const RpcMetrics& metrics,
            std::unique_ptr<async::Connection> connection, ByteView received);

  // The bytes that have arrived and are not consumed yet.
  ByteView buffered() const { return input_.buffered(); }
  void consume(size_t count) { input_.consume(count); }
  // Reads more of them; pass the count to received(). Not a coroutine of its own, since every request uses
  // it.
  async::Task<Result<size_t>> receive(async::Deadline deadline) {
    return connection_->read(input_.room(), deadline);
  }
  void received(size_t count);
  // The next `size` bytes, charged to `memory` until their last slice is gone. kRequestTimeOut if the client
  // stalls.
  async::Task<Result<Slice>> read_body(size_t size, async::Account& memory, async::StopSource& stop);

  // Queues a frame; `memory` is released once it is written. With `more_follows`, writing starts after what
  // runs now, so that responses leave together.
  void send(const Payload& frame, async::Reservation memory, bool more_follows);
  // Charges `account` for the frame that was queued last, without a reservation, unless it has been written.
  void charge_if_unsent(async::Account& account);
  // True if frames should have file ranges rather than copies of files.
  bool is_zero_copy() const { return connection_->is_zero_copy(); }
  bool writing() const { return writing_; }
  size_t unsent_bytes() const { return output_.size() + writing_bytes_; }
  // Notified when output was written. The owner may use it for its own events, too.
  async::WaitList& progress() { return progress_; }

  async::Instant last_activity() const { return last_activity_; }
  bool receives_too_slowly(async::Instant now) const { return receiving_.is_too_slow(now); }
  bool sends_too_slowly(async::Instant now) const { return sending_.is_too_slow(now); }

  // Waits for the queued output, then discards input until the client closes: closing with unread input would
  // reset the connection, and the client might lose the last frame.
  async::Task<void> linger(async::Deadline deadline);
  // From now on send() drops its frames.
  void stop_sending() { closed_ = true; }
  // The same, and ends reads and writes.
  void close();
  bool closed() const { return closed_; }
  // Must complete before the transport is destroyed.
  async::Task<void> join() { return writer_.stop(); }
  // With no read or write in flight. buffered() stays valid.
  std::unique_ptr<async::Connection> move_to(async::EventLoop& target) {
    return connection_->move_to(target);
  }

 private:
  struct UnsentFrame {
    size_t bytes_left = 0;
    async::Reservation memory;
  };

  async::Task<void> write_output(bool more_follows);
  async::Task<Status> write_piece();
  void release_sent(size_t bytes);

  async::EventLoop& loop_;
  const Limits& limits_;
  const RpcMetrics& metrics_;
  std::unique_ptr<async::Connection> connection_;
  FrameInput input_;
  OutputQueue output_;
  std::vector<UnsentFrame> unsent_;  // what is in output_, and being written
  Pace receiving_;                   // of bodies
  Pace sending_;
  async::TaskScope writer_;
  async::WaitList progress_;
  size_t writing_bytes_ = 0;
  bool writing_ = false;
  bool closed_ = false;
  async::Instant last_activity_;
};

}  // namespace strom::rpc
