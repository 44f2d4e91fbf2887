// AsioNetwork: TCP. Reads and writes are tried at once and only wait for readiness when the socket says so.
#pragma once

#include "async/net.h"

namespace strom::async {

class AsioNetwork final : public Network {
 public:
  // All loops given to it are AsioLoops.
  Result<std::unique_ptr<Listener>> listen(EventLoop& loop, const Address& address) override;
  Task<Result<std::unique_ptr<Connection>>> connect(EventLoop& loop, Address address,
                                                    Deadline deadline) override;
};

// Waits on an AsioLoop until the file descriptor is readable, the deadline passes or it is stopped. The
// caller keeps the descriptor. For one that cannot be polled, this waits for the deadline.
Task<void> wait_readable(EventLoop& loop, int descriptor, Deadline deadline);
// The same until it is writable.
Task<void> wait_writable(EventLoop& loop, int descriptor, Deadline deadline);

}  // namespace strom::async
