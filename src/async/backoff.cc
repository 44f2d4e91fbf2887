#include "async/backoff.h"

#include <algorithm>

namespace strom::async {

namespace {

constexpr int kFailoverAttempts = 20;

Duration jittered_pause(RetryPolicy policy, int doublings, uint64_t random) {
  Duration pause = policy.first;
  for (int i = 0; i < doublings && pause < policy.longest; ++i) pause *= 2;
  pause = std::min(pause, policy.longest);
  const int64_t half = pause.count() / 2;
  return Duration(pause.count() - static_cast<int64_t>(random % static_cast<uint64_t>(half + 1)));
}

}  // namespace

Duration Backoff::next(uint64_t random) { return jittered_pause(policy_, attempts_++, random); }

Duration Backoff::next_during_failover(uint64_t random) {
  const int attempt = attempts_++;
  return jittered_pause(policy_, std::max(std::min(attempt, 1), attempt - kFailoverAttempts + 2), random);
}

}  // namespace strom::async
