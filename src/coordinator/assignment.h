// Which servers get which replicas. Pure. Upstream counterpart: utils/TableAssignmentUtils.
#pragma once

#include <map>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "coordinator/state.h"

namespace strom::coordinator {

// The tablet servers that may get new replicas: those that are alive and not about to go for good.
// Crashed ones are among them only if fewer than `wanted` others remain. So are known servers that are away,
// those with the most replicas first, provided that the reachable ones make up an ISR of `min_in_sync`.
std::map<ServerId, model::TabletServerRegistration> servers_for_replicas(const State& state, int32_t wanted,
                                                                         size_t min_in_sync);

// Spreads `bucket_count` buckets over the servers: the first replicas take turns from a start that
// `random` chooses, the others follow at a shift that grows with each turn. With racks on all servers,
// replicas of one bucket are on different racks as long as there are some. kInvalidReplicationFactor when
// there are fewer servers than replicas. The first replicas are in `leader_rack` if any of the servers is.
Result<std::map<BucketId, std::vector<ServerId>>> assign_replicas(
    int32_t bucket_count, int32_t replication_factor,
    const std::map<ServerId, model::TabletServerRegistration>& servers, uint64_t random,
    std::string_view leader_rack = {});

// Returns a client's choice of replicas for `bucket_count` buckets in the same form. Each bucket needs
// `replication_factor` different servers of the cluster, of which one is alive. kInvalidReplicationFactor.
Result<std::map<BucketId, std::vector<ServerId>>> accept_assignment(
    const State& state, const std::vector<std::vector<ServerId>>& chosen, int32_t bucket_count,
    int32_t replication_factor);

}  // namespace strom::coordinator
