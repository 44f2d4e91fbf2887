#include "async/asio_net.h"

#include <csignal>
#include <set>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "async/alarm.h"
#include "async/asio_loop.h"
#include "async/disk.h"
#include "async/refusal.h"
#include "async/wait_list.h"
#include "async/watched_socket.h"

namespace strom::async {
namespace {

using boost::asio::ip::tcp;

boost::asio::io_context& context_of(EventLoop& loop) { return static_cast<AsioLoop&>(loop).io_context(); }

Error network_error(std::string_view what, const std::string& peer, std::string_view reason) {
  return make_error(ErrorCode::kNetwork, "{} {}: {}", what, peer, reason);
}

// Waits for the end of one asynchronous call of Asio, `start(handler)`, or for the deadline. The alarm has no
// other use meanwhile.
template <class Start>
class OperationAwaiter {
 public:
  OperationAwaiter(Alarm& alarm, Deadline deadline, Start start)
      : alarm_(alarm), deadline_(deadline), start_(std::move(start)) {}
  bool await_ready() {
    if (!deadline_.stopped()) return false;
    error_ = boost::asio::error::operation_aborted;
    return true;
  }
  void await_suspend(std::coroutine_handle<> handle) {
    if (deadline_.at != Instant::never()) {
      alarm_.set(
          deadline_.at,
          [](void* self) {
            static_cast<OperationAwaiter*>(self)->error_ = boost::asio::error::timed_out;
            cancel(self);
          },
          this);
    }
    if (deadline_.stop != nullptr) stop_.arm(deadline_.stop, cancel, this);
    start_(boost::asio::bind_cancellation_slot(
        signal_.slot(), [this, handle](const boost::system::error_code& error, auto&&...) {
          stop_.disarm();
          alarm_.clear();
          if (error_ != boost::asio::error::timed_out) error_ = error;
          handle.resume();
        }));
  }
  boost::system::error_code await_resume() const { return error_; }

 private:
  static void cancel(void* self) {
    static_cast<OperationAwaiter*>(self)->signal_.emit(boost::asio::cancellation_type::terminal);
  }

  Alarm& alarm_;
  Deadline deadline_;
  Start start_;
  boost::asio::cancellation_signal signal_;
  StopCallback stop_;
  boost::system::error_code error_;
};

// Java's clients send through a buffer of 128 KiB, so that each megabyte would wake the loop a dozen times.
// Of the bytes that are expected, a read waits for this many, and at most this long.
constexpr size_t kMinGathered = 64 << 10;
constexpr size_t kMaxGathered = 512 << 10;
constexpr Duration kMaxGatherTime = std::chrono::milliseconds(100);

class AsioConnection final : public Connection {
  auto writable(Deadline deadline) {
    auto start = [this](auto handler) { socket_.async_wait(tcp::socket::wait_write, std::move(handler)); };
    return OperationAwaiter<decltype(start)>(writing_, deadline, std::move(start));
  }

 public:
  AsioConnection(EventLoop& loop, tcp::socket socket, std::string peer)
      : loop_(loop), socket_(loop, std::move(socket)), peer_(std::move(peer)), writing_(loop) {
    boost::system::error_code ignored;
    socket_.native_non_blocking(true, ignored);
    socket_.set_option(tcp::no_delay(true), ignored);
  }

  Task<Result<size_t>> read(MutableBytes into, Deadline deadline) override {
    WaitResult waited = WaitResult::kReady;
    while (socket_.is_open()) {
      // At the deadline, data may have arrived whose event the loop has not seen yet.
      if (socket_.may_be_readable() || waited == WaitResult::kTimeout) {
        const ssize_t count = socket_.receive_now(into);
        if (count >= 0) {
          expected_ -= std::min(expected_, static_cast<size_t>(count));
          co_return static_cast<size_t>(count);
        }
        if (errno == EINTR) continue;
        if (errno != EAGAIN) co_return network_error("read from", peer_, std::strerror(errno));
      }
      if (waited == WaitResult::kTimeout)
        co_return network_error("read from", peer_, std::strerror(ETIMEDOUT));
      const bool gathers = expected_ >= kMinGathered;
      socket_.set_low_water(gathers ? static_cast<int>(std::min(expected_, kMaxGathered)) : 1);
      if (socket_.may_be_readable()) continue;
      waited = co_await socket_.readable(gathers ? deadline.earlier(loop_.now() + kMaxGatherTime) : deadline);
      if (waited == WaitResult::kStopped)
        co_return network_error("read from", peer_, std::strerror(ECANCELED));
      if (gathers && waited == WaitResult::kTimeout) {
        expected_ = 0;  // A slow sender's bytes are read as they come.
        waited = WaitResult::kReady;
      }
    }
    co_return network_error("read from", peer_, "the connection is closed");
  }

  void expect(size_t bytes) override { expected_ = bytes; }

  Task<Status> write(std::vector<Slice> parts, Deadline deadline) override {
    return write_all(std::move(parts), deadline, 0);
  }

  Task<Status> write_prefix(std::vector<Slice> parts, Deadline deadline) override {
    return write_all(std::move(parts), deadline, MSG_MORE);
  }

  Task<Result<size_t>> send_file(const File& file, uint64_t offset, size_t size, Deadline deadline) override {
    if (!socket_.is_open()) co_return network_error("write to", peer_, "the connection is closed");
    if (!std::exchange(sigpipe_blocked_, true)) block_sigpipe();
    auto position = static_cast<off_t>(offset);
    const ssize_t count = ::sendfile(socket_.native_handle(), file.descriptor(), &position, size);
    if (count > 0) co_return static_cast<size_t>(count);
    if (count == 0) co_return file_ends_early(offset);
    if (errno == EINTR) co_return size_t{0};
    if (errno == EPIPE || errno == ECONNRESET)
      co_return network_error("write to", peer_, std::strerror(errno));
    if (errno != EAGAIN) {
      // The file system or a sandbox may refuse the call. Any other error recurs here, with its origin.
      zero_copy_ = false;
      co_return co_await Connection::send_file(file, offset, size, deadline);
    }
    if (auto error = co_await writable(deadline)) co_return network_error("write to", peer_, error.message());
    co_return size_t{0};
  }

  bool is_zero_copy() const override { return zero_copy_; }

  void close() override {
    boost::system::error_code ignored;
    socket_.shutdown(tcp::socket::shutdown_both, ignored);
    socket_.close(ignored);
    socket_.interrupt();
    writing_.stop();
  }

  std::unique_ptr<Connection> move_to(EventLoop& target) override {
    boost::system::error_code error;
    socket_.set_low_water(1);
    const auto protocol = socket_.local_endpoint(error).protocol();
    tcp::socket moved(context_of(target));
    if (!error) {
      const int handle = socket_.release(error);
      moved.assign(protocol, handle, error);
      if (error) ::close(handle);  // the first read says that it is
    }
    socket_.interrupt();
    writing_.stop();
    return std::make_unique<AsioConnection>(target, std::move(moved), peer_);
  }

  std::string peer() const override { return peer_; }

 private:
  // sendfile(2) has no MSG_NOSIGNAL. The signal goes to the calling thread, where it then stays pending.
  static void block_sigpipe() {
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  }

  Task<Status> write_all(std::vector<Slice> parts, Deadline deadline, int flags) {
    size_t first = 0;   // the part to go on with
    size_t offset = 0;  // and where in it
    while (first < parts.size()) {
      if (!socket_.is_open()) co_return network_error("write to", peer_, "the connection is closed");
      ssize_t count = send_some(parts, first, offset, flags);
      if (count >= 0) {
        advance(parts, first, offset, static_cast<size_t>(count));
        continue;
      }
      if (errno == EINTR) continue;
      if (errno != EAGAIN && errno != EWOULDBLOCK)
        co_return network_error("write to", peer_, std::strerror(errno));
      auto error = co_await writable(deadline);
      if (error) co_return network_error("write to", peer_, error.message());
    }
    co_return Status();
  }

  ssize_t send_some(const std::vector<Slice>& parts, size_t first, size_t offset, int flags) {
    constexpr size_t kMaxParts = 64;
    iovec vectors[kMaxParts];
    size_t used = 0;
    for (size_t i = first; i < parts.size() && used < kMaxParts; ++i) {
      ByteView view = parts[i].view().subspan(i == first ? offset : 0);
      vectors[used++] = {const_cast<uint8_t*>(view.data()), view.size()};
    }
    msghdr message{};
    message.msg_iov = vectors;
    message.msg_iovlen = used;
    return ::sendmsg(socket_.native_handle(), &message, MSG_NOSIGNAL | flags);
  }

  static void advance(const std::vector<Slice>& parts, size_t& first, size_t& offset, size_t count) {
    while (first < parts.size() && count >= parts[first].size() - offset) {
      count -= parts[first].size() - offset;
      offset = 0;
      ++first;
    }
    offset += count;
  }

  EventLoop& loop_;
  WatchedSocket socket_;
  std::string peer_;
  Alarm writing_;
  size_t expected_ = 0;  // see expect()
  bool zero_copy_ = true;
  bool sigpipe_blocked_ = false;
};

std::string name_of(const tcp::endpoint& endpoint) {
  boost::system::error_code error;
  std::string address = endpoint.address().to_string(error);
  return address + ":" + std::to_string(endpoint.port());
}

// Listens on every address of a host name. Its sockets are in an epoll set, so one wait covers them all.
class AsioListener final : public Listener {
 public:
  AsioListener(EventLoop& loop, std::vector<tcp::acceptor> acceptors, int epoll, Address local)
      : loop_(loop),
        acceptors_(std::move(acceptors)),
        pending_(context_of(loop), epoll),
        local_(std::move(local)) {}

  Task<Result<std::unique_ptr<Connection>>> accept(EventLoop& target) override {
    tcp::socket socket(context_of(target));
    auto start = [this](auto handler) { pending_.async_wait(Descriptor::wait_read, std::move(handler)); };
    Alarm alarm(loop_);
    boost::system::error_code error;
    do {
      error = co_await OperationAwaiter<decltype(start)>(alarm, Deadline{}, start);
      if (!error) error = accept_pending(socket);
    } while (error == boost::asio::error::would_block || error == boost::asio::error::connection_aborted);
    if (error) co_return network_error("accept on", local_.to_string(), error.message());
    boost::system::error_code no_peer;
    auto remote = socket.remote_endpoint(no_peer);
    co_return std::unique_ptr<Connection>(std::make_unique<AsioConnection>(
        target, std::move(socket), no_peer ? std::string("unknown") : name_of(remote)));
  }

  void close() override {
    boost::system::error_code ignored;
    pending_.close(ignored);
    for (tcp::acceptor& acceptor : acceptors_) acceptor.close(ignored);
  }

  Address local() const override { return local_; }

 private:
  using Descriptor = boost::asio::posix::stream_descriptor;

  // The sockets take turns, so that a busy one does not starve the others.
  boost::system::error_code accept_pending(tcp::socket& socket) {
    boost::system::error_code error = boost::asio::error::would_block;
    for (size_t tried = 0; tried < acceptors_.size() && error == boost::asio::error::would_block; ++tried)
      acceptors_[next_++ % acceptors_.size()].accept(socket, error);
    return error;
  }

  EventLoop& loop_;
  std::vector<tcp::acceptor> acceptors_;
  size_t next_ = 0;
  Descriptor pending_;  // readable while one of the acceptors has a connection
  Address local_;
};

// Binds all endpoints to one port. Skips addresses that this machine lacks, such as ::1 with IPv6 disabled.
boost::system::error_code bind_all(EventLoop& loop, const std::set<tcp::endpoint>& endpoints,
                                   std::vector<tcp::acceptor>& bound) {
  bound.clear();
  boost::system::error_code error;
  for (tcp::endpoint endpoint : endpoints) {
    if (!bound.empty()) endpoint.port(bound.front().local_endpoint().port());
    tcp::acceptor acceptor(context_of(loop));
    acceptor.open(endpoint.protocol(), error);
    if (!error) acceptor.set_option(tcp::acceptor::reuse_address(true), error);
    if (!error) acceptor.non_blocking(true, error);
    if (!error) acceptor.bind(endpoint, error);
    if (!error) acceptor.listen(1024, error);
    if (!error) {
      bound.push_back(std::move(acceptor));
    } else if (error.value() != EADDRNOTAVAIL && error.value() != EAFNOSUPPORT) {
      return error;
    }
  }
  return bound.empty() ? error : boost::system::error_code();
}

// An epoll descriptor that is readable while one of the acceptors is; -1 and errno on failure.
int watch_all(std::vector<tcp::acceptor>& acceptors) {
  const int epoll = ::epoll_create1(EPOLL_CLOEXEC);
  for (tcp::acceptor& acceptor : acceptors) {
    epoll_event event{.events = EPOLLIN};
    if (epoll < 0 || ::epoll_ctl(epoll, EPOLL_CTL_ADD, acceptor.native_handle(), &event) == 0) continue;
    ::close(epoll);
    return -1;
  }
  return epoll;
}

// When the other machine has lost its power, or a link was cut, TCP tries again for a quarter of an hour, but
// less and less often: with both back, the connection would be silent for up to two minutes more. Whoever
// made it can make another one.
void end_when_nobody_answers(tcp::socket& socket) {
  constexpr unsigned int kMilliseconds = 30'000;
  ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT, &kMilliseconds, sizeof(kMilliseconds));
}

bool is_unusable_address(const boost::system::error_code& error) {
  return error.value() == EADDRNOTAVAIL || error.value() == EAFNOSUPPORT || error.value() == ENETUNREACH;
}

// A connect to a closed local port may get that port as its own, and would keep the server from restarting.
bool is_connected_to_itself(const tcp::socket& socket) {
  boost::system::error_code error;
  const tcp::endpoint local = socket.local_endpoint(error);
  return !error && local == socket.remote_endpoint(error);
}

}  // namespace

Result<std::unique_ptr<Listener>> AsioNetwork::listen(EventLoop& loop, const Address& address) {
  boost::system::error_code error;
  tcp::resolver resolver(context_of(loop));
  auto found = resolver.resolve(address.host, std::to_string(address.port), tcp::resolver::passive, error);
  if (error) return network_error("failed to resolve", address.to_string(), error.message());
  std::set<tcp::endpoint> endpoints;
  for (const auto& entry : found) endpoints.insert(entry.endpoint());
  std::vector<tcp::acceptor> acceptors;
  // A port that the system chose for one address may be taken on another.
  for (int attempts = address.port == 0 ? 10 : 1; attempts > 0; --attempts) {
    error = bind_all(loop, endpoints, acceptors);
    if (error != boost::asio::error::address_in_use) break;
  }
  if (error) return network_error("failed to listen on", address.to_string(), error.message());
  const int epoll = watch_all(acceptors);
  if (epoll < 0) return network_error("failed to listen on", address.to_string(), std::strerror(errno));
  Address local{address.host, acceptors.front().local_endpoint().port()};
  return std::unique_ptr<Listener>(
      std::make_unique<AsioListener>(loop, std::move(acceptors), epoll, std::move(local)));
}

Task<Result<std::unique_ptr<Connection>>> AsioNetwork::connect(EventLoop& loop, Address address,
                                                               Deadline deadline) {
  tcp::resolver resolver(context_of(loop));
  tcp::resolver::results_type found;
  auto resolve = [&](auto handler) {
    auto slot = boost::asio::get_associated_cancellation_slot(handler);
    resolver.async_resolve(
        address.host, std::to_string(address.port),
        boost::asio::bind_cancellation_slot(
            slot, [&found, inner = std::move(handler)](const auto& error, auto results) mutable {
              found = std::move(results);
              inner.get()(error);
            }));
  };
  Alarm alarm(loop);
  auto error = co_await OperationAwaiter<decltype(resolve)>(alarm, deadline, std::move(resolve));
  if (error) co_return network_error("failed to resolve", address.to_string(), error.message());
  tcp::socket socket(context_of(loop));
  // Asio reports only the error of the last address, which may be one that this machine cannot use.
  bool refused = false;
  auto note = [&refused](const boost::system::error_code& previous, const tcp::endpoint&) {
    refused = refused || previous == boost::asio::error::connection_refused;
    return true;
  };
  auto connect = [&](auto handler) { boost::asio::async_connect(socket, found, note, std::move(handler)); };
  error = co_await OperationAwaiter<decltype(connect)>(alarm, deadline, std::move(connect));
  if (error == boost::asio::error::connection_refused || (refused && is_unusable_address(error)) ||
      (!error && is_connected_to_itself(socket)))
    co_return connection_refused(address);
  if (error) co_return network_error("failed to connect to", address.to_string(), error.message());
  end_when_nobody_answers(socket);
  co_return std::unique_ptr<Connection>(
      std::make_unique<AsioConnection>(loop, std::move(socket), address.to_string()));
}

namespace {

Task<void> wait_for_descriptor(EventLoop& loop, int descriptor,
                               boost::asio::posix::descriptor_base::wait_type event, Deadline deadline) {
  boost::asio::posix::stream_descriptor watched(context_of(loop));
  boost::system::error_code error;
  watched.assign(descriptor, error);
  if (error) {
    co_await sleep_until(loop, deadline);
    co_return;
  }
  Alarm alarm(loop);
  auto start = [&watched, event](auto handler) { watched.async_wait(event, std::move(handler)); };
  co_await OperationAwaiter<decltype(start)>(alarm, deadline, std::move(start));
  watched.release();
}

}  // namespace

Task<void> wait_readable(EventLoop& loop, int descriptor, Deadline deadline) {
  return wait_for_descriptor(loop, descriptor, boost::asio::posix::descriptor_base::wait_read, deadline);
}

Task<void> wait_writable(EventLoop& loop, int descriptor, Deadline deadline) {
  return wait_for_descriptor(loop, descriptor, boost::asio::posix::descriptor_base::wait_write, deadline);
}

}  // namespace strom::async
