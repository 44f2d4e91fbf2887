// The coordinator's state as status messages: servers, tables and buckets, without what only tablet servers
// know. Each function makes one pass over the buckets. On the coordinator's loop.
#pragma once

#include "coordinator/salvage.h"
#include "server/core/status_messages.h"

namespace strom::server {

// Counts, tablet servers, and the issues of buckets. Of the servers' addresses, only `listeners` is set.
proto::GetClusterStatusResponse view_cluster(const coordinator::Coordinator& coordinator);
// Says whom the elections of leaderless buckets wait for.
void add_election_issues(const coordinator::State& state, const coordinator::Salvage::Waits& waits,
                         proto::GetClusterStatusResponse& response);

// kTableNotExist, kPartitionNotExists; kInvalidConfig for a page that is out of range.
Result<proto::GetTableStatusResponse> view_tables(const coordinator::Coordinator& coordinator,
                                                  const proto::GetTableStatusRequest& request);
Result<proto::GetBucketStatusResponse> view_buckets(const coordinator::Coordinator& coordinator,
                                                    const proto::GetBucketStatusRequest& request);

}  // namespace strom::server
