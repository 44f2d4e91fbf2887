#include "tier/bucket_copy.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/record_batch.h>

#include "tier/historical_rows.h"
#include "tier/lake_rows.h"
#include "tier/misplaced_rows.h"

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

// The changelog has a gap, so it does not tell which keys were deleted. Every row that the KV store must have
// is therefore deleted first, and comes back if it does. The other rows stay.
Result<StateExpectation> delete_expected_rows(const BucketCopy& copy, const BucketPlan& plan,
                                              const std::vector<columnar::Split>& in_lake,
                                              ChunkWriter& chunks) {
  const StateExpectation expectation(copy.table, STROM_TRY(has_offsets(in_lake)), plan.from.value,
                                     copy.clock.wall_ms());
  for (const columnar::Split& split : in_lake) {
    if (split.bucket != plan.source.id.bucket.value) continue;
    STROM_TRY(read_lake_rows(copy.table, split, [&](const Batch& rows) -> Status {
      if (copy.cancelled) return make_error(ErrorCode::kFencedTieringEpoch, "the round was cancelled");
      const RowPlaces places(*rows);
      const auto is_expected = [&](size_t row) {
        return expectation.expects(places.offsets[row], places.timestamps[row]);
      };
      return chunks.add(STROM_TRY(as_deletes(STROM_TRY(rows_where(rows, is_expected)))));
    }));
  }
  return expectation;
}

}  // namespace

ChunkWriter::ChunkWriter(const model::TableInfo& table, columnar::Transaction& transaction,
                         columnar::LakeBucket bucket, columnar::WriteMode mode, size_t chunk_bytes)
    : table_(table),
      transaction_(transaction),
      bucket_(std::move(bucket)),
      mode_(mode),
      limit_(table.has_primary_key() ? chunk_bytes : std::min(chunk_bytes, kLogChunkBytes)) {}

Status ChunkWriter::add(Batch batch) {
  if (batch->num_rows() == 0) return {};
  bytes_ += columnar::memory_of(*batch);
  batches_.push_back(std::move(batch));
  return bytes_ >= limit_ ? flush() : Status();
}

Status ChunkWriter::finish() {
  STROM_TRY(flush());
  return writer_ == nullptr ? Status() : writer_->finish();
}

Status ChunkWriter::flush() {
  if (batches_.empty()) return {};
  const Batch chunk = STROM_TRY(columnar::concatenate(batches_));
  batches_.clear();
  bytes_ = 0;
  if (writer_ == nullptr) {
    if (bucket_.partition.empty()) bucket_.partition = STROM_TRY(partition_of(table_, *chunk));
    writer_ = STROM_TRY(transaction_.write_bucket(bucket_, mode_));
  }
  return writer_->write(chunk);
}

Result<Copied> copy_bucket(const BucketCopy& copy, const BucketPlan& plan,
                           const std::vector<columnar::Split>& in_lake) {
  using enum columnar::WriteMode;
  STROM_CHECK(plan.mode == kChanges ? plan.from >= plan.source.start : copy.table.has_primary_key(),
              "LAKE-8: bucket {} is planned from the deleted offset {}", plan.source.id, plan.from);
  if (plan.source.is_historical()) return copy_historical_bucket(copy, plan);
  ChunkWriter chunks(copy.table, copy.transaction,
                     {{}, plan.source.id.bucket.value, plan.source.bucket_count, plan.is_continued},
                     plan.mode == kBackfill && plan.base.empty() ? kBackfill : kChanges, copy.chunk_bytes);
  for (const columnar::Split& split : plan.base) {
    chunks.set_partition(split.partition);
    STROM_TRY(read_lake_rows(copy.table, split, [&](const Batch& rows) {
      return copy.cancelled ? Error{ErrorCode::kFencedTieringEpoch, "the round was cancelled"}
                            : chunks.add(rows);
    }));
  }
  if (plan.mode == kChanges && plan.from >= plan.source.end) {
    STROM_TRY(chunks.finish());
    return Copied{plan.source.end};
  }
  std::optional<StateExpectation> expectation;
  if (plan.mode == kReplace)
    expectation.emplace(STROM_TRY(delete_expected_rows(copy, plan, in_lake, chunks)));
  const bool from_log = plan.mode == kChanges;
  BucketState source =
      from_log ? BucketState{plan.source.end,
                             STROM_TRY(copy.reader.read_log(plan.source, plan.from, plan.source.end))}
               : STROM_TRY(copy.reader.read_state(plan.source));
  Copied copied{.reached = source.offset};
  MisplacedRows misplaced(copy.table, plan.source);
  for (std::optional<model::Offset> read_to;;) {
    Result<Batch> next = source.rows();
    // The rows before a lost segment are safer in the lake. The next round reports the error.
    if (!next.ok() && read_to && next.code() != ErrorCode::kInvalidColumnProjection) {
      copied.reached = *read_to;
      break;
    }
    const Batch batch = STROM_TRY(std::move(next));
    if (batch == nullptr) break;
    if (copy.cancelled) return make_error(ErrorCode::kFencedTieringEpoch, "the round was cancelled");
    if (batch->num_rows() == 0) continue;
    copied.records += batch->num_rows();
    STROM_TRY(misplaced.add(*batch));
    chunks.set_partition(misplaced.partition());
    STROM_TRY(chunks.add(batch));
    if (from_log) read_to = model::Offset(RowPlaces(*batch).offsets.back() + 1);
    // A stream's batch ends where a log batch does, so the two records of an update stay together.
    if (from_log && copy.out_of_time()) {
      copied.reached = *read_to;
      break;
    }
  }
  misplaced.report();
  if (expectation) STROM_TRY(expectation->check_still_valid(copy.clock.wall_ms()));
  STROM_TRY(chunks.finish());
  return copied;
}

}  // namespace strom::tier
