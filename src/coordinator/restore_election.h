// The first leader of a bucket after `strom cluster restore`, which does not know whose disks have survived.
// Pure. Rationale: docs/decisions/0050-backup-and-restore.md.
#pragma once

#include "coordinator/best_log.h"

namespace strom::coordinator {

// Whether the bucket has had no leader since a restore. Only a restore begins a loss epoch without a leader.
// `unclean` then holds the replicas that were in sync before it.
inline bool awaits_restore_election(const LeaderAndIsr& state) {
  return state.leader == model::kNoServer && state.isr.empty() && state.loss_epoch == state.leader_epoch;
}

// Returns the replica that has every acknowledged row of these logs, or kNoServer if an incomplete log may
// have more. The caller waits for the logs of all replicas: any disk may be an old copy, and the ISR
// outdated.
ServerId elect_after_restore(const BucketState& bucket, const ReplicaLogs& logs);

}  // namespace strom::coordinator
