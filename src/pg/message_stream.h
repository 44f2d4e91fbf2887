// MessageStream: the buffers of one client's connection. An idle one holds a few kilobytes, and the input
// grows with the bytes that arrive, not with the length that a header claims. Lives on: the port's loop.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "async/net.h"
#include "base/clock.h"
#include "pg/memory.h"

namespace strom::tls {
class Context;
}  // namespace strom::tls

namespace strom::pg {

// The body is valid until the stream receives again.
struct Message {
  char type = 0;
  std::string_view body;
};

class MessageStream {
 public:
  // Callers flush when this much output has gathered.
  static constexpr size_t kFlushBytes = 64 << 10;

  struct Limits {
    size_t message_bytes = 0;
    Millis io_timeout{0};
  };

  // `stop` ends all waits but that of close(). It and `memory` outlive the stream.
  MessageStream(async::EventLoop& loop, std::unique_ptr<async::Connection> connection,
                async::StopSource& stop, SessionMemory& memory, Limits limits);

  async::EventLoop& loop() const { return loop_; }
  async::StopSource& stop() const { return stop_; }
  const std::string& peer() const { return peer_; }
  // Whether the client has gone, or cannot be written to any more.
  bool broken() const { return broken_; }
  // Whether it is broken because a write has timed out.
  bool stalled() const { return stalled_; }

  // Flushes, and reads until `size` bytes are buffered. Returns false at the deadline, or if it is broken.
  async::Task<bool> fill(size_t size, async::Instant until);
  std::string_view buffered() const { return std::string_view(input_).substr(begin_, end_ - begin_); }
  std::string_view consume(size_t size);

  // Returns the next message of a session, if all of it is buffered and its header is valid.
  std::optional<Message> take();
  // Waits until take() has a message. Every failure is fatal. One with kIdleSession means that no message has
  // begun within `idle_timeout`.
  async::Task<Failure> receive(Millis idle_timeout);

  // Whole messages are appended here.
  std::string& out() { return output_; }
  // Returns false if it is broken, which includes a client that is too slow.
  async::Task<bool> flush(async::Instant at_least_until = {});

  // Reads ahead until `done` stops. If the client goes meanwhile, it stops `statement` and returns true. No
  // other read may run. Buffered messages stay valid.
  async::Task<bool> watch(async::StopSource& done, async::StopSource& statement);

  // No input may be buffered. After an error, it is broken.
  async::Task<Status> start_tls(std::shared_ptr<tls::Context> context, async::Instant until);
  // Sends the rest of the output and the reason, if the client takes them at once.
  async::Task<void> close(Failure reason);

 private:
  Failure check_header(size_t& size) const;
  bool make_room(size_t size);
  void release_buffers();
  async::Task<bool> send(async::Deadline deadline);

  async::EventLoop& loop_;
  std::unique_ptr<async::Connection> connection_;  // null after a failed handshake
  async::StopSource& stop_;
  const Limits limits_;
  const std::string peer_;
  Charge charge_;  // for `input_`
  Failure out_of_memory_;
  std::string input_;
  size_t begin_ = 0;
  size_t end_ = 0;
  std::string read_ahead_;  // It follows the input.
  std::string output_;
  bool broken_ = false;
  bool stalled_ = false;
};

pgwire::Diagnostic connection_lost();

}  // namespace strom::pg
