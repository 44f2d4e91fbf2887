// The first leader of a bucket after `strom cluster restore`, which does not know whose disks have survived.
// Pure. Rationale: docs/decisions/0050-backup-and-restore.md.
#pragma once

#include "coordinator/ports.h"
#include "coordinator/state.h"

namespace strom::coordinator {

// Whether the bucket has had no leader since a restore. Only a restore begins a loss epoch without a leader.
// `unclean` then holds the replicas that were in sync before it.
inline bool awaits_restore_election(const LeaderAndIsr& state) {
  return state.leader == model::kNoServer && state.isr.empty() && state.loss_epoch == state.leader_epoch;
}

// Returns the replica that has every acknowledged row that survived, or kNoServer while a replica that has
// not reported its log end may have more. `waited` says that the others have had time to start.
ServerId elect_after_restore(const BucketState& bucket, const std::map<ServerId, LogEnd>& ends, bool waited);

}  // namespace strom::coordinator
