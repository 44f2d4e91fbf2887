// Copies one bucket from the servers into a lake transaction. Blocks; any thread except a loop.
#pragma once

#include <atomic>
#include <functional>

#include "tier/bucket_plan.h"

namespace strom::tier {

struct BucketCopy {
  const model::TableInfo& table;
  const TableReader& reader;
  columnar::Transaction& transaction;
  size_t chunk_bytes = 0;              // of the changes of a primary-key table that are written at once
  std::function<bool()> out_of_time;   // ends a copy of the log early, but not one of the KV state
  const std::atomic<bool>& cancelled;  // fails the copy
};

struct Copied {
  model::Offset reached;  // the first offset that was not copied
  int64_t records = 0;
};

// `partition`, the partition's values, is needed only to empty a bucket; otherwise they come from the rows.
Result<Copied> copy_bucket(const BucketCopy& copy, const BucketPlan& plan,
                           std::optional<std::vector<format::Value>> partition);

}  // namespace strom::tier
