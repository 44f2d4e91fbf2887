// Carries out DELETE with PURGE on a tablet server. A leader rewrites its store and indexes, KvSnapshots then
// replaces the retained snapshots, and the followers replace their stores with one of those. Each step
// compares the table's purge time with a stored one, so it continues after a restart or failover. Lives on:
// the home shard. Decision: docs/decisions/0092-removals-from-the-lake.md.
#pragma once

#include "async/scope.h"
#include "server/core/context.h"

namespace strom::server {

// Purges the stores that need it, one leader at a time. The next call retries what has failed.
async::Task<void> purge_kv_stores(const Services& services, async::TaskScope& scope);

}  // namespace strom::server
