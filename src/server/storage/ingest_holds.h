// Tells the shards of a tablet server from where ingest pipelines still need the logs of topics. Lives on:
// the home shard. Rules: docs/formats/source-positions.md. Fluss has no counterpart.
#pragma once

#include "async/scope.h"
#include "base/options.h"
#include "server/core/context.h"

namespace strom::server {

// Reads the pipelines' checkpoints from the metadata store, periodically while the server has a topic, until
// `scope` stops. After a failure, the previous offsets stay in force. All arguments outlive the task.
async::Task<void> follow_ingest_holds(const Services& services, const Options& options,
                                      async::TaskScope& scope);

}  // namespace strom::server
