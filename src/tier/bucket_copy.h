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
  const Clock& clock;
  size_t chunk_bytes = 0;              // of the changes of a primary-key table that are written at once
  std::function<bool()> out_of_time;   // ends a copy of the log early, but not one of the KV state
  const std::atomic<bool>& cancelled;  // fails the copy
};

struct Copied {
  model::Offset reached;  // the first offset that was not copied
  int64_t records = 0;
};

// Collects a bucket's change batches into chunks, and opens its writer at the first. The partition's values
// come from the rows.
class ChunkWriter {
 public:
  // The references outlive it. `chunk_bytes` as in BucketCopy.
  ChunkWriter(const model::TableInfo& table, columnar::Transaction& transaction, columnar::LakeBucket bucket,
              columnar::WriteMode mode, size_t chunk_bytes);

  // Unless it is empty, this takes precedence over the first row, which may be misplaced.
  void set_partition(std::vector<format::Value> values) { bucket_.partition = std::move(values); }
  Status add(columnar::Batch batch);
  Status flush();
  Status finish();

 private:
  const model::TableInfo& table_;
  columnar::Transaction& transaction_;
  columnar::LakeBucket bucket_;
  const columnar::WriteMode mode_;
  const size_t limit_;
  std::vector<columnar::Batch> batches_;
  size_t bytes_ = 0;
  std::unique_ptr<columnar::BucketWriter> writer_;
};

// `in_lake`, the splits of the bucket's partition, is needed only for WriteMode::kReplace.
Result<Copied> copy_bucket(const BucketCopy& copy, const BucketPlan& plan,
                           const std::vector<columnar::Split>& in_lake);

}  // namespace strom::tier
