// The check of the leader epoch that a Kafka client has from its metadata. Lives on: the bucket's shard.
#pragma once

#include "kafka/error.h"
#include "replica/replica.h"

namespace strom::server {

// Passes if `believed` is the replica's epoch, or -1. FENCED_LEADER_EPOCH if the client's metadata is stale,
// and UNKNOWN_LEADER_EPOCH if the replica's is. It comes before the check of the replica's role.
inline Status check_leader_epoch(const replica::Replica& replica, int32_t believed) {
  const int32_t epoch = replica.leader_epoch().value;
  if (believed < 0 || believed == epoch) return {};
  return kafka::error(believed < epoch ? kafka::Code::kFencedLeaderEpoch : kafka::Code::kUnknownLeaderEpoch,
                      "the request for bucket {} has leader epoch {}; the current epoch is {}",
                      replica.bucket(), believed, epoch);
}

}  // namespace strom::server
