// Searches a topic by the timestamps of its records. Lives on: the bucket's shard.
#pragma once

#include "async/worker.h"
#include "kafka/stored_batch.h"
#include "replica/replica.h"

namespace strom::server {

// Clients give up after 30 s by default, and their searches must not pile up.
inline constexpr async::Duration kRecordSearchTimeout = std::chrono::seconds(25);

// Returns the first record below the high watermark with at least this timestamp, or without one, the first
// with the highest. `replica` has caught up. The errors are retriable, except kCorruptRecord.
async::Task<Result<std::optional<kafka::TimedOffset>>> search_record_times(
    std::shared_ptr<replica::Replica> replica, async::Worker& pool, std::optional<model::Timestamp> at_least,
    async::Deadline deadline);

}  // namespace strom::server
