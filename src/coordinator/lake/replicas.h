// Sends lake offsets, fsync requests and seals to the replicas of a table. Lives on: the coordinator's loop.
#pragma once

#include <set>

#include "coordinator/coordinator.h"

namespace strom::coordinator {

enum class LakeAudience { kAllReplicas, kInSyncReplicas, kLeaders };

// Sends each live server the part of `notice` that concerns it, all at once, and returns the buckets that
// were sealed. A server that fails is logged and skipped: it reads the offsets from the metadata store later.
async::Task<std::set<TableBucket>> notify_lake_replicas(async::EventLoop& loop, const State& state,
                                                        ControlClient& control, LakeAudience audience,
                                                        LakeNotice notice, async::Deadline deadline);

}  // namespace strom::coordinator
