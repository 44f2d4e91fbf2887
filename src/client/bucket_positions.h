// The source positions of a single bucket. Internal to src/client. Lives on: the connection's loop.
#pragma once

#include "client/source_positions.h"

namespace strom::client {

// Works as read_source_positions() does with kReplicated, and does not depend on the other buckets.
async::Task<Result<BucketSources>> read_bucket_positions(Connection& connection, model::TablePath path,
                                                         model::TableId table, model::BucketId bucket,
                                                         async::Deadline deadline);

}  // namespace strom::client
