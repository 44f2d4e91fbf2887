// Stores and finds the stamps (replica/batch_stamp.h) of a bucket's KV snapshot and lake copy. Only a
// restored cluster can have written other rows than a surviving disk has, so only a bucket with a loss epoch
// stores any. Lives on: the bucket's shard. Format: docs/formats/backup.md. Fluss has no counterpart.
#pragma once

#include "replica/lake_source.h"
#include "server/core/context.h"

namespace strom::server {

// Returns the time for the stamp of a copy that ends at `end`, or nothing if that gets no stamp.
async::Task<Result<std::optional<model::Timestamp>>> stamp_time(TabletShard& shard, model::TableBucket bucket,
                                                                model::Offset end);

// The leader calls this before the lake commits the bucket's rows up to `end`. On a follower it does nothing.
async::Task<Status> store_lake_stamp(TabletShard& shard, model::TableBucket bucket, model::Offset end);

// See LakeSource::stamps().
async::Task<Result<std::vector<replica::BatchStamp>>> read_stamps(const Services& services,
                                                                  replica::LakeSource& lake,
                                                                  replica::Leadership order);

}  // namespace strom::server
