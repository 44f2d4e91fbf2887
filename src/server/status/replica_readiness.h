// The answer to a GET_REPLICA_STATUS with `readiness`: how well this server's replicas could lead.
// docs/decisions/0049-self-healing.md. Lives on: the shard of the request's connection.
#pragma once

#include <map>
#include <vector>

#include "rpc/proto/status.pb.h"
#include "server/core/context.h"

namespace strom::server {

// The buckets are given by their shard. Those that are neither open nor offline here are left out.
async::Task<Result<proto::PbServerReadiness>> report_readiness(
    const Services& services, std::map<size_t, std::vector<model::TableBucket>> buckets);

}  // namespace strom::server
