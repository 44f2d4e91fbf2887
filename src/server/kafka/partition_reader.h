// Reads one partition for a Kafka consumer. Lives on: the bucket's shard.
#pragma once

#include "kafka/stored_batch.h"
#include "server/core/context.h"

namespace strom::server {

// Returns Kafka batches below the last stable offset; see ReadBucket. The log start of the result is -1 if
// finding it needs remote storage.
async::Task<Result<replica::FetchAnswer>> fetch_partition(TabletShard& shard,
                                                          std::shared_ptr<replica::Replica> replica,
                                                          replica::FetchSpec spec);
// The same up to the high watermark.
async::Task<Result<replica::FetchAnswer>> fetch_uncommitted(TabletShard& shard,
                                                            std::shared_ptr<replica::Replica> replica,
                                                            replica::FetchSpec spec);

// Returns the first offset that a consumer can read.
async::Task<Result<model::Offset>> partition_start(replica::Replica& replica);

}  // namespace strom::server
