// Requests that name an original partition: appends, puts and lookups for partitions that have expired. A
// key's row is its last change in the historical partition's changelog that the lake lacks, or else the
// lake's. Used on the shard that owns the bucket. Written down in docs/reference/lakehouse.md and
// decision 30.
#pragma once

#include <string>
#include <vector>

#include "server/tablet/writes.h"

namespace strom::server {

// What a request says besides its bucket.
struct HistoricalTarget {
  const Services* services = nullptr;  // of any shard
  std::string partition;
  async::Instant deadline;
};

// Null unless the request's bucket names an original partition.
std::shared_ptr<const HistoricalTarget> historical_target(const Services& services,
                                                          const rpc::RequestContext& context,
                                                          const std::optional<std::string>& partition);

// For every append and put, with or without a target. kPartitionSpecInvalid if only one of replica and
// request is historical, or if the partition has not expired; kHistoricalPartitionThrottled while it is being
// dropped.
Status check_historical_write(const TabletShard& shard, const replica::Replica& replica,
                              const HistoricalTarget* target, bool keyed);

// After check_historical_write(). kPartitionSpecInvalid if a row's partition is not the target's.
async::Task<Result<replica::AppendAnswer>> append_historical(std::shared_ptr<replica::Replica> replica,
                                                             std::shared_ptr<const HistoricalTarget> target,
                                                             Slice records, WriteTerms terms,
                                                             bool may_resume);

// After check_historical_write(). Puts of one bucket are merged in the order of these calls.
async::Task<Result<kv::PutResult>> put_historical(TabletShard& shard,
                                                  std::shared_ptr<replica::Replica> replica,
                                                  std::shared_ptr<const HistoricalTarget> target,
                                                  kv::PutRequest request, WriteTerms terms);

async::Task<Result<kv::StoredValues>> look_up_historical(TabletShard& shard,
                                                         std::shared_ptr<replica::Replica> replica,
                                                         std::shared_ptr<const HistoricalTarget> target,
                                                         std::vector<Slice> keys);

}  // namespace strom::server
