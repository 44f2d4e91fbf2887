// Starts and stops the Kafka transactions of a tablet server's shard. This is all that the server's wiring
// sees of them.
#pragma once

#include "async/task.h"
#include "base/metrics.h"
#include "base/options.h"

namespace strom::server {

struct Shard;

// Runs on the home shard, after serve_groups() and before the shard's loop serves anything.
void serve_transactions(Shard& shard, const Options& options, const MetricScope& metrics);

// These are like request_groups_stop() and stop_groups(). The second comes before that.
void request_transactions_stop(Shard& shard);
async::Task<void> stop_transactions(Shard& shard);

}  // namespace strom::server
