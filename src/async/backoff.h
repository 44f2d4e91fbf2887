// Backoff: how long to wait before the next attempt. Pure; any thread. Upstream counterpart:
// utils/ExponentialBackoff.
#pragma once

#include <cstdint>

#include "async/event_loop.h"

namespace strom::async {

struct RetryPolicy {
  Duration first = std::chrono::milliseconds(50);
  Duration longest = std::chrono::seconds(2);
};

// The pauses between attempts: doubling from `first` to `longest`, each shortened by up to a half so that
// those who failed together don't come back together.
class Backoff {
 public:
  explicit Backoff(RetryPolicy policy) : policy_(policy) {}

  // `random` is any number.
  Duration next(uint64_t random);
  // The same while a failover may be under way: the first 20 pauses stay at twice `first` or below.
  Duration next_during_failover(uint64_t random);
  void reset() { attempts_ = 0; }
  int attempts() const { return attempts_; }

 private:
  RetryPolicy policy_;
  int attempts_ = 0;
};

}  // namespace strom::async
