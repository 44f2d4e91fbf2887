// Starts and stops the consumer groups of a tablet server's shard. This is all that the server's wiring sees
// of them.
#pragma once

#include "async/task.h"
#include "base/metrics.h"
#include "base/options.h"

namespace strom::server {

struct Shard;

// Runs on the home shard, before the shard's loop serves anything.
void serve_groups(Shard& shard, const Options& options, MetricRegistry& metrics);

// These run on the shard's loop, and do nothing without serve_groups(). The first releases waiting requests,
// and comes before any shard ends its connections. The second comes before the shard's peers are closed.
void request_groups_stop(Shard& shard);
async::Task<void> stop_groups(Shard& shard);

}  // namespace strom::server
