// What a user may do with the partitions of a table that a pipeline mirrors. Lives on: shard 0.
#pragma once

#include "coordinator/event.h"
#include "server/core/context.h"

namespace strom::server {

// Refuses a user's CreatePartition or DropPartition for such a table. The exception is the drop of a
// partition that the pipeline has released, which becomes the pipeline's own. Returns other events as they
// are.
async::Task<Result<coordinator::Event>> admit_partition_change(Home& home, coordinator::Event event);

}  // namespace strom::server
