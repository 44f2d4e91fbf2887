#include "client/retry.h"

namespace strom::client {

bool means_stale_metadata(ErrorCode code) {
  return code == ErrorCode::kNetwork || code == ErrorCode::kNotLeaderOrFollower ||
         code == ErrorCode::kUnknownTableOrBucket || code == ErrorCode::kLeaderNotAvailable ||
         code == ErrorCode::kNotCoordinatorLeader || code == ErrorCode::kInvalidBucketRouting;
}

bool may_pass(ErrorCode code) { return is_retriable(code) || means_stale_metadata(code); }

async::Duration pause_after(ErrorCode code, Backoff& backoff, uint64_t random) {
  return means_stale_metadata(code) ? backoff.next_during_failover(random) : backoff.next(random);
}

}  // namespace strom::client
