// Records on disk that a replica's log matches its leader's in the current epoch. Lives on: the bucket's
// shard.
#pragma once

#include "replica/replica.h"

namespace strom::replica {

// Returns that epoch. A sole replica needs no record, because no other log can diverge from it.
inline model::LeaderEpoch record_matched_epoch(Replica& replica) {
  if (replica.replicas().size() > 1)
    replica.log().directory().leader_epochs().raise(replica.bucket(), replica.leader_epoch());
  return replica.leader_epoch();
}

}  // namespace strom::replica
