// Rows leave the log of a lake table only after the coordinator has verified, just before, that the lake
// still has them (LAKE-12).
#pragma once

#include "async/scope.h"
#include "rpc/channel.h"
#include "server/core/context.h"

namespace strom::server {

// Every log.retention.check-interval, has each lake table with expired rows verified, and deletes them. Runs
// on the home shard until `scope` stops. All arguments outlive that.
async::Task<void> clear_lake_deletions(const Services& services, rpc::Channel& coordinator,
                                       const Options& options, async::TaskScope& scope);

}  // namespace strom::server
