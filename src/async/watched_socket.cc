// Asio registers sockets with edge-triggered epoll and passes each event to the operations in the socket's
// queues. Starting an operation on an empty queue costs a system call, so the operations here stay queued
// until the socket is closed. Asio has no public interface for that.
#include "async/watched_socket.h"

#include <cstring>

#include <boost/asio/detail/reactor.hpp>
#include <boost/asio/detail/reactor_op.hpp>
#include <boost/asio/io_context.hpp>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "async/asio_loop.h"

namespace strom::async {

using AsioReactor = boost::asio::detail::reactor;

// Shared with the watches, which outlive the socket.
struct WatchedSocket::State {
  explicit State(EventLoop& loop)
      : loop(loop),
        context(static_cast<AsioLoop&>(loop).io_context()),
        reactor(boost::asio::use_service<AsioReactor>(context)) {}

  EventLoop& loop;
  boost::asio::io_context& context;
  AsioReactor& reactor;
  std::coroutine_handle<> waiter;
  WatchedSocket* socket = nullptr;  // valid while a task waits
  bool readable = true;
  // An error is pending. It raises no further event once the data before it has been read.
  bool failed = false;
};

// The read queue holds two watches, so that it is not empty while one of them resumes the waiter. A third is
// in the queue for errors, and never completes.
class WatchedSocket::Watch : public boost::asio::detail::reactor_op {
 public:
  Watch(std::shared_ptr<State> state, int queue)
      : reactor_op(boost::system::error_code(), &Watch::on_event, &Watch::on_complete),
        state_(std::move(state)),
        queue_(queue) {}

  // The reactor owns the watch from here on. It does not count as work that keeps the loop running.
  void enqueue(WatchedSocket& socket) {
    auto& descriptor = socket.impl_.get_implementation();
    state_->reactor.start_op(queue_, descriptor.socket_, descriptor.reactor_data_, this,
                             /*is_continuation=*/false, /*allow_speculative=*/false);
    state_->context.get_executor().on_work_finished();
  }

 private:
  static status on_event(reactor_op* operation) {
    auto& self = *static_cast<Watch*>(operation);
    State& state = *self.state_;
    if (self.queue_ == AsioReactor::except_op) {
      state.failed = true;
      return not_done;
    }
    state.readable = true;
    self.resumes_ = std::exchange(state.waiter, nullptr);
    return self.resumes_ ? done : not_done;
  }

  // Also called when the socket is closed, and without a `scheduler` when the loop is destroyed.
  static void on_complete(void* scheduler, boost::asio::detail::operation* operation,
                          const boost::system::error_code& /*error*/, size_t /*bytes*/) {
    std::unique_ptr<Watch> self(static_cast<Watch*>(operation));
    if (scheduler == nullptr) return;
    self->state_->context.get_executor().on_work_started();  // the scheduler counts it as finished next
    const std::coroutine_handle<> waiter = std::exchange(self->resumes_, nullptr);
    if (!waiter) return;
    WatchedSocket& socket = *self->state_->socket;
    if (socket.is_open()) self.release()->enqueue(socket);
    waiter.resume();
  }

  const std::shared_ptr<State> state_;
  const int queue_;
  std::coroutine_handle<> resumes_;
};

WatchedSocket::WatchedSocket(EventLoop& loop, boost::asio::ip::tcp::socket socket)
    : boost::asio::ip::tcp::socket(std::move(socket)), state_(std::make_shared<State>(loop)), alarm_(loop) {
  const int on = 1;
  ::setsockopt(native_handle(), IPPROTO_TCP, TCP_INQ, &on, sizeof(on));
}

bool WatchedSocket::may_be_readable() const { return state_->readable || state_->failed; }

// A short read does not prove that the socket is drained: the peer's FIN may have come with the data. TCP_INQ
// counts it. Without TCP_INQ, only EAGAIN does.
ssize_t WatchedSocket::receive_now(MutableBytes into) {
  iovec vector{into.data(), into.size()};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))];
  msghdr message{
      .msg_iov = &vector, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof(control)};
  const ssize_t count = ::recvmsg(native_handle(), &message, 0);
  if (count < 0 && errno == EAGAIN) state_->readable = state_->failed = false;
  if (count <= 0) return count;
  int unread = 1;
  const cmsghdr* header = CMSG_FIRSTHDR(&message);
  if (header != nullptr && header->cmsg_level == IPPROTO_TCP && header->cmsg_type == TCP_CM_INQ)
    std::memcpy(&unread, CMSG_DATA(header), sizeof(unread));
  state_->readable = unread != 0;
  return count;
}

void WatchedSocket::set_low_water(int bytes) {
  if (bytes == low_water_) return;
  ::setsockopt(native_handle(), SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof(bytes));
  // What has arrived below the old mark has raised no event.
  if (bytes < low_water_) state_->readable = true;
  low_water_ = bytes;
}

void WatchedSocket::wake() {
  if (state_->waiter) state_->loop.resume_later(std::exchange(state_->waiter, nullptr));
}

void WatchedSocket::interrupt() {
  wake();
  alarm_.stop();
}

void WatchedSocket::Awaiter::await_suspend(std::coroutine_handle<> handle) {
  State& state = *socket_.state_;
  STROM_CHECK(!state.waiter, "two reads of one socket");
  if (!std::exchange(socket_.watching_, true)) {
    // The first watch in each queue makes epoll report the events that have happened so far.
    for (const int queue : {AsioReactor::read_op, AsioReactor::read_op, AsioReactor::except_op})
      (new Watch(socket_.state_, queue))->enqueue(socket_);
  }
  state.waiter = handle;
  state.socket = &socket_;
  if (deadline_.at != Instant::never()) {
    const auto time_out = [](void* self) {
      static_cast<Awaiter*>(self)->timed_out_ = true;
      static_cast<Awaiter*>(self)->socket_.wake();
    };
    socket_.alarm_.set(deadline_.at, time_out, this);
  }
  if (deadline_.stop != nullptr)
    stop_.arm(deadline_.stop, [](void* self) { static_cast<Awaiter*>(self)->socket_.wake(); }, this);
}

WaitResult WatchedSocket::Awaiter::await_resume() {
  stop_.disarm();
  socket_.alarm_.clear();
  if (deadline_.stopped()) return WaitResult::kStopped;
  return timed_out_ ? WaitResult::kTimeout : WaitResult::kReady;
}

}  // namespace strom::async
