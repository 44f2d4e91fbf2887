// The rows of a historical partition, which belong to the expired partitions that their partition key names.
// Blocks; any thread except a loop.
#pragma once

#include <map>
#include <string>

#include "tier/bucket_copy.h"

namespace strom::tier {

// The rows of each partition in their order, by its name. `rows` has the partition key.
Result<std::map<std::string, columnar::Batch>> split_by_partition(const model::TableInfo& table,
                                                                  const columnar::Batch& rows);

// copy_bucket() for a bucket of the historical partition: writes the same bucket of each original partition.
Result<Copied> copy_historical_bucket(const BucketCopy& copy, const BucketPlan& plan);

}  // namespace strom::tier
