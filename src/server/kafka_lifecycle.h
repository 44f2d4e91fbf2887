// Starts and stops the Kafka side of a tablet server's shard. This is all that the rest of the server sees of
// it.
#pragma once

#include "async/task.h"
#include "base/metrics.h"
#include "base/options.h"

namespace strom::server {

struct Shard;

// Checks the options that only matter to a server with a Kafka listener. kInvalidConfig.
Status check_kafka_options(const Options& options);

// Makes the shard's connection host speak the Kafka protocol. Runs before the shard's loop serves anything.
// `options` outlives the shard.
void serve_kafka(Shard& shard, const Options& options, const MetricScope& metrics);

// These run on the shard's loop, and do nothing without serve_kafka(). The first comes before any shard ends
// its connections, and the second after the last call from another shard.
void request_kafka_stop(Shard& shard);
async::Task<void> stop_kafka(Shard& shard);

}  // namespace strom::server
