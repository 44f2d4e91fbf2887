// The failures of one request's attempts. Internal to src/client. Lives on: the connection's loop.
#pragma once

#include <string>

#include "async/deadline.h"
#include "base/result.h"

namespace strom::client {

// The deadline cuts the last attempt short, before the server can give its reason. The failure of such an
// attempt therefore also states the previous one.
class AttemptFailures {
 public:
  AttemptFailures(const async::EventLoop& loop, async::Deadline deadline)
      : loop_(loop), deadline_(deadline) {}

  // Returns the error for the caller, should this attempt be the last.
  Error note(Error failure) {
    if (deadline_.passed(loop_) && !previous_.empty() && previous_ != failure.message)
      return reword(failure, "{}; the previous attempt failed: {}", failure.message, previous_);
    previous_ = failure.message;
    return failure;
  }

 private:
  const async::EventLoop& loop_;
  async::Deadline deadline_;
  std::string previous_;
};

}  // namespace strom::client
