// Sends lake offsets, fsync requests and seals to the replicas of a table. Lives on: the coordinator's loop.
#pragma once

#include <set>

#include "coordinator/coordinator.h"

namespace strom::coordinator {

enum class LakeAudience { kAllReplicas, kInSyncReplicas, kLeaders };

struct LakeDelivery {
  std::set<TableBucket> reached;  // at least one of the bucket's servers has carried out the notice
  std::set<TableBucket> sealed;
};

// Sends each live server the part of `notice` that concerns it, all at once. A server that fails is logged
// and skipped.
async::Task<LakeDelivery> notify_lake_replicas(async::EventLoop& loop, const State& state,
                                               ControlClient& control, LakeAudience audience,
                                               LakeNotice notice, async::Deadline deadline);

}  // namespace strom::coordinator
