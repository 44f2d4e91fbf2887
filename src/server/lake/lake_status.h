// The state of the lake tables, for health checks. Runs on: the home shard.
#pragma once

#include "rpc/proto/lake.pb.h"
#include "server/core/context.h"

namespace strom::server {

// Returns what the active coordinator has in memory, which lacks the tiered offsets. It does no I/O.
proto::LakeStatusResponse known_lake_status(const Home& home);

}  // namespace strom::server
