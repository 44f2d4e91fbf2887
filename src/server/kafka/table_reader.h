// Reads a bucket of an ordinary table for a Kafka consumer. Lives on: the bucket's shard; rows are converted
// on the I/O pool. The records are described in kafka/table_records.h.
#pragma once

#include "kafka/stored_batch.h"
#include "server/core/context.h"

namespace strom::server {

// Like Replica::fetch(), but the records are Kafka batches, to which the limits of `spec` apply.
async::Task<Result<replica::FetchAnswer>> fetch_table_rows(TabletShard& shard,
                                                           std::shared_ptr<replica::Replica> replica,
                                                           replica::FetchSpec spec);

// Returns the first batch below the high watermark that was committed at `time` or later.
async::Task<Result<std::optional<kafka::TimedOffset>>> table_offset_at_time(replica::Replica& replica,
                                                                            model::Timestamp time);

}  // namespace strom::server
