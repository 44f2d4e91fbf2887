// Network: byte streams between hosts. Implementations: AsioNetwork (TCP) and SimNetwork (in memory, with the
// seed's delays and cuts). A Connection lives on one loop; its calls are made there only. At most one read
// and one write are in flight at a time. Errors have the code kNetwork.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "async/deadline.h"
#include "async/task.h"
#include "base/bytes.h"
#include "base/result.h"

namespace strom::async {

class File;

struct Address {
  std::string host;  // a name or a number
  int port = 0;
  friend auto operator<=>(const Address&, const Address&) = default;
  // host:port, with an IPv6 address in brackets.
  std::string to_string() const {
    return (host.contains(':') ? "[" + host + "]" : host) + ":" + std::to_string(port);
  }
};

// kLogStorage, for a file that is shorter than the range to be sent.
Error file_ends_early(uint64_t position);

class Connection {
 public:
  virtual ~Connection() = default;
  // At least one byte, or 0 when the other side has closed. An error when the deadline passes.
  virtual Task<Result<size_t>> read(MutableBytes into, Deadline deadline) = 0;
  // A hint that the other side is sending at least `bytes` that have not been read, and that parts of them
  // are of no use. Reads may then wait a moment for many bytes, instead of waking the loop for each packet.
  virtual void expect(size_t /*bytes*/) {}
  // All of `parts`, in one vectored call when the system takes it. The slices are kept until it is done.
  virtual Task<Status> write(std::vector<Slice> parts, Deadline deadline) = 0;
  // The same for bytes that another write follows at once, with which they may share a packet.
  virtual Task<Status> write_prefix(std::vector<Slice> parts, Deadline deadline) {
    return write(std::move(parts), deadline);
  }
  // A write of up to `size` bytes of `file`, which must be in the page cache. Returns how many were sent, or
  // 0 after waiting for room. The default copies them. Use send_range() in async/file_range.h.
  virtual Task<Result<size_t>> send_file(const File& file, uint64_t offset, size_t size, Deadline deadline);
  // True if send_file() is cheaper than a read and a write.
  virtual bool is_zero_copy() const { return false; }
  // Ends reads and writes with an error; the other side sees the end. Safe to call twice.
  virtual void close() = 0;
  // The same connection as an object that lives on `target`. This one is closed from here on, which the other
  // side does not see. No read or write may be in flight.
  virtual std::unique_ptr<Connection> move_to(EventLoop& target) = 0;
  virtual std::string peer() const = 0;
};

class Listener {
 public:
  virtual ~Listener() = default;
  // The next connection, to be used on `target`, which may be another loop than the listener's. Error after
  // close().
  virtual Task<Result<std::unique_ptr<Connection>>> accept(EventLoop& target) = 0;
  virtual void close() = 0;
  // With the port that the system chose when 0 was asked for.
  virtual Address local() const = 0;
};

class Network {
 public:
  virtual ~Network() = default;
  virtual Result<std::unique_ptr<Listener>> listen(EventLoop& loop, const Address& address) = 0;
  virtual Task<Result<std::unique_ptr<Connection>>> connect(EventLoop& loop, Address address,
                                                            Deadline deadline) = 0;
};

}  // namespace strom::async
