// Asks the leaders of many partitions of one table with one request per server. It makes one attempt and
// reports no errors: callers repeat what is missing with ask_leaders(), which retries and names the cause.
// Internal to src/client. Lives on: the connection's loop.
#pragma once

#include <functional>
#include <vector>

#include "client/connection.h"
#include "rpc/bucket_messages.h"

namespace strom::client {

struct LedBucket {
  model::TableBucket id;
  int32_t bucket_count = 0;  // of its partition
};

// Makes one request to a leader, and stores the results of the buckets that succeed.
using AskLeader = std::function<async::Task<Status>(Channel channel, std::vector<LedBucket> buckets,
                                                    async::Deadline until)>;

// Where the buckets of a partition, or of an unpartitioned table, were found.
struct LocatedPartition {
  model::TableId table;
  std::optional<model::PartitionId> partition;
  int32_t bucket_count = 0;  // 0 if the metadata request failed

  // Whether `results`, a map by model::TableBucket, has every bucket.
  template <class Results>
  bool is_covered_by(const Results& results) const {
    for (int32_t i = 0; i < bucket_count; ++i) {
      if (!results.contains({table, partition, model::BucketId(i)})) return false;
    }
    return bucket_count > 0;
  }
};

// `paths` name `table` or its partitions; the result is in their order. It fetches their current leaders,
// bypassing the connection's cache, and takes at most half of an attempt's time.
async::Task<std::vector<LocatedPartition>> ask_table_leaders(Connection& connection, model::TableId table,
                                                             std::vector<model::PhysicalTablePath> paths,
                                                             AskLeader ask, async::Deadline deadline);

// The bucket that a message with partition_id and bucket_id names.
template <class Message>
model::TableBucket bucket_named_by(model::TableId table, const Message& message) {
  return rpc::table_bucket(table, message);
}

}  // namespace strom::client
