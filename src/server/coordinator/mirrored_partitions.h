// What a user may do with the partitions of a table that a pipeline mirrors. Lives on: shard 0.
#pragma once

#include "coordinator/event.h"
#include "server/core/context.h"

namespace strom::server {

// Refuses a user's CreatePartition or DropPartition for such a table. The exception is the drop of a
// partition that the pipeline has released, which becomes the pipeline's own. Returns other events as they
// are.
async::Task<Result<coordinator::Event>> admit_partition_change(Home& home, coordinator::Event event);

// Stores that a purge of this partition begins, or has finished. In between, a pipeline cannot create the
// partition, so an interrupted purge never leaves earlier rows beside a new copy. It refuses a purge
// whose drop would be refused. Other tables get no mark.
async::Task<Status> mark_partition_purge(Home& home, model::TablePath path, std::string partition,
                                         bool begins);

}  // namespace strom::server
