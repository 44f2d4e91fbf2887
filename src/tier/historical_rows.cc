#include "tier/historical_rows.h"

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "tier/lake_rows.h"

namespace strom::tier {

using columnar::Batch;

namespace {

// Each has a file open. A copy ends early at this number, and the next round goes on.
constexpr size_t kMaxOpenPartitions = 16;

// Collects changes, and keeps one writer for each of their partitions.
class PartitionWriters {
 public:
  PartitionWriters(const BucketCopy& copy, const SourceBucket& source) : copy_(copy), source_(source) {}

  size_t partitions() const { return partitions_.size(); }

  Status add(const Batch& changes) {
    for (auto& [name, rows] : STROM_TRY(split_by_partition(copy_.table, changes))) {
      bytes_ += columnar::memory_of(*rows);
      const columnar::LakeBucket bucket{{}, source_.id.bucket.value, source_.bucket_count};
      const auto entry = partitions_.try_emplace(name, copy_.table, copy_.transaction, bucket,
                                                 columnar::WriteMode::kChanges, copy_.chunk_bytes);
      STROM_TRY(entry.first->second.add(std::move(rows)));
    }
    return !copy_.table.has_primary_key() || bytes_ >= copy_.chunk_bytes ? flush() : Status();
  }

  Status finish() {
    STROM_TRY(flush());
    for (auto& [name, partition] : partitions_) STROM_TRY(partition.finish());
    return {};
  }

 private:
  Status flush() {
    bytes_ = 0;
    for (auto& [name, partition] : partitions_) STROM_TRY(partition.flush());
    return {};
  }

  const BucketCopy& copy_;
  const SourceBucket& source_;
  std::map<std::string, ChunkWriter> partitions_;
  size_t bytes_ = 0;
};

}  // namespace

Result<std::map<std::string, Batch>> split_by_partition(const model::TableInfo& table, const Batch& rows) {
  const std::shared_ptr<arrow::Array> column = rows->GetColumnByName(table.partition_keys.front());
  std::map<std::string, std::vector<int32_t>> positions;
  std::vector<int32_t>* current = nullptr;
  format::Value previous;
  for (int32_t row = 0; row < rows->num_rows(); ++row) {
    format::Value value = columnar::value_at(*column, row);
    if (current == nullptr || value != previous)
      current = &positions[STROM_TRY(partition_name(table, {value}))];
    previous = std::move(value);
    current->push_back(row);
  }
  std::map<std::string, Batch> parts;
  for (const auto& [name, own] : positions)
    parts[name] = positions.size() == 1 ? rows : STROM_TRY(columnar::take(rows, own));
  return parts;
}

Result<Copied> copy_historical_bucket(const BucketCopy& copy, const BucketPlan& plan) {
  columnar::BatchStream log = STROM_TRY(copy.reader.read_log(plan.source, plan.from, plan.source.end));
  Copied copied{.reached = plan.source.end};
  PartitionWriters writers(copy, plan.source);
  while (const Batch batch = STROM_TRY(log())) {
    if (copy.cancelled) return make_error(ErrorCode::kFencedTieringEpoch, "the round was cancelled");
    if (batch->num_rows() == 0) continue;
    copied.records += batch->num_rows();
    STROM_TRY(writers.add(batch));
    if (copy.out_of_time() || writers.partitions() >= kMaxOpenPartitions) {
      copied.reached = model::Offset(RowPlaces(*batch).offsets.back() + 1);
      break;
    }
  }
  STROM_TRY(writers.finish());
  return copied;
}

}  // namespace strom::tier
