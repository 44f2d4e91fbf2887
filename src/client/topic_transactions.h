// What the leaders of a topic know about the transactions in its logs. Lives on: the connection's loop.
#pragma once

#include <map>
#include <optional>

#include "client/connection.h"

namespace strom::client {

struct BucketTransactions {
  // The commit time of the first record of the oldest open transaction.
  std::optional<model::Timestamp> open_since = std::nullopt;
  model::Offset compacted_end{0};  // Compaction may have removed records before this offset.
};
using TopicTransactions = std::map<model::BucketId, BucketTransactions>;

// Returns the buckets in which some offsets may belong to markers or aborted records. Retries until the
// deadline.
async::Task<Result<TopicTransactions>> topic_transactions(Connection& connection, model::TablePath topic,
                                                          async::Deadline deadline);

}  // namespace strom::client
