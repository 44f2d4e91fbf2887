#include "tier/bucket_copy.h"

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "tier/historical_rows.h"

namespace strom::tier {

using columnar::Batch;

namespace {

constexpr size_t kLogChunkBytes = size_t{1} << 20;

Result<std::vector<format::Value>> partition_of(const model::TableInfo& table,
                                                const arrow::RecordBatch& rows) {
  std::vector<format::Value> values;
  for (const std::string& key : table.partition_keys) {
    values.push_back(columnar::value_at(*rows.GetColumnByName(key), 0));
    if (values.back().is_null())
      return make_error(ErrorCode::kCorruptRecord, "a row has no value for the partition key {}", key);
  }
  return values;
}

// Collects batches into chunks, and opens the bucket's writer at the first.
class ChunkWriter {
 public:
  ChunkWriter(const BucketCopy& copy, const BucketPlan& plan)
      : copy_(copy), plan_(plan), limit_(copy.table.has_primary_key() ? copy.chunk_bytes : kLogChunkBytes) {}

  Status add(Batch batch) {
    bytes_ += columnar::memory_of(*batch);
    batches_.push_back(std::move(batch));
    return bytes_ >= limit_ ? flush() : Status();
  }

  Status finish(std::optional<std::vector<format::Value>> partition) {
    STROM_TRY(flush());
    if (writer_ == nullptr && plan_.mode == columnar::WriteMode::kReplace && partition)
      STROM_TRY(open(*std::move(partition)));
    return writer_ == nullptr ? Status() : writer_->finish();
  }

 private:
  Status open(std::vector<format::Value> partition) {
    writer_ = STROM_TRY(copy_.transaction.write_bucket(
        {std::move(partition), plan_.source.id.bucket.value, plan_.source.bucket_count}, plan_.mode));
    return {};
  }

  Status flush() {
    if (batches_.empty()) return {};
    const Batch chunk = STROM_TRY(columnar::concatenate(batches_));
    batches_.clear();
    bytes_ = 0;
    if (writer_ == nullptr) STROM_TRY(open(STROM_TRY(partition_of(copy_.table, *chunk))));
    return writer_->write(chunk);
  }

  const BucketCopy& copy_;
  const BucketPlan& plan_;
  const size_t limit_;
  std::vector<Batch> batches_;
  size_t bytes_ = 0;
  std::unique_ptr<columnar::BucketWriter> writer_;
};

model::Offset offset_after(const arrow::RecordBatch& changes) {
  const format::Value last =
      columnar::value_at(*changes.GetColumnByName(columnar::kOffsetColumn), changes.num_rows() - 1);
  return model::Offset(last.get<int64_t>() + 1);
}

}  // namespace

Result<Copied> copy_bucket(const BucketCopy& copy, const BucketPlan& plan,
                           std::optional<std::vector<format::Value>> partition) {
  if (plan.source.is_historical()) return copy_historical_bucket(copy, plan);
  const bool from_log = plan.mode == columnar::WriteMode::kChanges;
  BucketState source =
      from_log ? BucketState{plan.source.end,
                             STROM_TRY(copy.reader.read_log(plan.source, plan.from, plan.source.end))}
               : STROM_TRY(copy.reader.read_state(plan.source));
  Copied copied{.reached = source.offset};
  ChunkWriter chunks(copy, plan);
  while (const Batch batch = STROM_TRY(source.rows())) {
    if (copy.cancelled) return make_error(ErrorCode::kFencedTieringEpoch, "the round was cancelled");
    if (batch->num_rows() == 0) continue;
    copied.records += batch->num_rows();
    STROM_TRY(chunks.add(batch));
    // A stream's batch ends where a log batch does, so the two records of an update stay together.
    if (from_log && copy.out_of_time()) {
      copied.reached = offset_after(*batch);
      break;
    }
  }
  STROM_TRY(chunks.finish(std::move(partition)));
  return copied;
}

}  // namespace strom::tier
