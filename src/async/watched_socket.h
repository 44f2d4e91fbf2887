// WatchedSocket: a TCP socket that knows when it has nothing to read, so that a request costs one receive
// call. Asio's own operations make a second system call before each wait. Included by asio_net.cc only.
// Lives on: one loop. Design: docs/decisions/0013-requests-in-flight-are-small.md.
#pragma once

#include <coroutine>
#include <memory>

#include <boost/asio/ip/tcp.hpp>

#include "async/alarm.h"
#include "async/deadline.h"
#include "base/bytes.h"

namespace strom::async {

class WatchedSocket : public boost::asio::ip::tcp::socket {
 public:
  // `socket` belongs to the I/O context of `loop`. May be called on any thread.
  WatchedSocket(EventLoop& loop, boost::asio::ip::tcp::socket socket);

  // False if receive_now() is known to fail with EAGAIN.
  bool may_be_readable() const;
  // As recv(2) on a non-blocking socket.
  ssize_t receive_now(MutableBytes into);
  // Makes readable() wait for this many bytes, or for the end of the connection (SO_RCVLOWAT).
  void set_low_water(int bytes);

  class Awaiter {
   public:
    Awaiter(WatchedSocket& socket, Deadline deadline) : socket_(socket), deadline_(deadline) {}
    bool await_ready() const { return deadline_.stopped(); }
    void await_suspend(std::coroutine_handle<> handle);
    WaitResult await_resume();

   private:
    WatchedSocket& socket_;
    Deadline deadline_;
    StopCallback stop_;
    bool timed_out_ = false;
  };
  // Waits until the socket may be readable, or interrupt() is called. The socket is open, and has one waiter.
  Awaiter readable(Deadline deadline) { return Awaiter(*this, deadline); }
  // Resumes the waiter, if any, and releases the timer. To be called when the socket is closed or released.
  void interrupt();

 private:
  struct State;
  class Watch;

  void wake();

  const std::shared_ptr<State> state_;
  Alarm alarm_;
  bool watching_ = false;
  int low_water_ = 1;
};

}  // namespace strom::async
