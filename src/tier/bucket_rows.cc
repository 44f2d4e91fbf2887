#include "tier/bucket_rows.h"

#include <algorithm>
#include <numeric>

#include <arrow/array.h>
#include <arrow/buffer.h>
#include <arrow/ipc/writer.h>
#include <arrow/record_batch.h>

#include "client/table_keys.h"
#include "columnar/arrow_status.h"
#include "format/arrow/reader.h"
#include "format/kv_batch.h"
#include "format/row/row_codec.h"
#include "tier/descendant.h"
#include "tier/lake_rows.h"
#include "tier/table_reader.h"

namespace strom::tier {

namespace {

constexpr size_t kBucketPageBytes = size_t{1} << 20;
constexpr size_t kEncodedRowOverhead = 64;

columnar::SchemaPtr with_timestamp(const std::vector<model::Column>& columns) {
  arrow::FieldVector fields = columnar::row_schema(columns)->fields();
  fields.push_back(
      columnar::change_schema(columns)->GetFieldByName(columnar::kTimestampColumn)->WithNullable(true));
  return arrow::schema(std::move(fields));
}

Result<std::vector<columnar::Split>> plan_bucket_snapshot(columnar::LakeTable& lake,
                                                          const RegisteredBucket& bucket) {
  if (bucket.offsets_file.empty()) return lake.plan(bucket.snapshot, {});
  auto splits = lake.plan_detached(bucket.offsets_file);
  const std::optional<lake::TieringSnapshot> newest = lake.head().tiering;
  if (splits.code() != ErrorCode::kLakeSnapshotNotExist || !newest ||
      !newest->has_offsets_file(bucket.offsets_file) || STROM_TRY(lake.tiering_snapshot(newest->id)))
    return splits;
  return plan_or_descendant(lake, newest->id, {});
}

}  // namespace

Result<std::vector<EncodedLakeRow>> find_bucket_records(columnar::LakeTable& lake,
                                                        const RegisteredBucket& bucket,
                                                        const std::map<int64_t, int64_t>& wanted) {
  STROM_TRY(lake.refresh());
  std::vector<EncodedLakeRow> found;
  const auto search = [&](const columnar::Batch& rows) {
    const RowPlaces places(*rows);
    for (size_t row = 0; row < places.offsets.size(); ++row) {
      const auto record = wanted.find(places.offsets[row]);
      if (record != wanted.end() && record->second == places.timestamps[row] &&
          places.buckets[row] == bucket.bucket)
        append(found.emplace_back().key, as_bytes(fmt::to_string(record->first)));
    }
    return Status();
  };
  const std::vector<columnar::Split> splits = STROM_TRY(plan_bucket_snapshot(lake, bucket));
  const model::TableInfo no_columns{};  // Only the system columns are read.
  for (auto split = splits.rbegin(); split != splits.rend() && found.size() < wanted.size(); ++split) {
    if (split->bucket < 0 || split->bucket == bucket.bucket)
      STROM_TRY(read_lake_rows(no_columns, *split, search));
  }
  return found;
}

BucketRows::BucketRows(const model::TableInfo& table, format::KeyEncoder keys,
                       std::vector<columnar::Split> splits)
    : table_(table),
      keys_(std::move(keys)),
      splits_(std::move(splits)),
      schema_(with_timestamp(table.schema.columns())) {}

Result<BucketRows> BucketRows::open(columnar::LakeTable& lake, const model::TableInfo& table,
                                    const RegisteredBucket& bucket) {
  STROM_TRY(lake.refresh());
  STROM_TRY(lake.check_columns());
  std::vector<columnar::Split> all = STROM_TRY(plan_bucket_snapshot(lake, bucket));
  std::vector<columnar::Split> own;
  for (columnar::Split& split : all) {
    if (bucket.partition && STROM_TRY(partition_name(table, split.partition)) != *bucket.partition) continue;
    if (split.bucket < 0 || (split.bucket_count != 0 && split.bucket_count != bucket.bucket_count)) {
      return make_error(ErrorCode::kInvalidTable,
                        "the lake's files are not divided into {} buckets; rewrite them with that count",
                        bucket.bucket_count);
    }
    if (split.bucket == bucket.bucket) own.push_back(std::move(split));
  }
  std::ranges::reverse(own);
  return BucketRows(table, STROM_TRY(client::primary_key_encoder(table, table.schema.row_type())),
                    std::move(own));
}

Result<bool> BucketRows::fill() {
  while (batch_ == nullptr || position_ == batch_->num_rows()) {
    position_ = 0;
    batch_ = nullptr;
    if (stream_) batch_ = STROM_TRY(stream_());
    if (batch_ != nullptr) continue;
    stream_ = nullptr;
    if (splits_.empty()) return false;
    stream_ = STROM_TRY(splits_.back().open(schema_));
    splits_.pop_back();
  }
  return true;
}

// The rows take the way of a log batch, which is exact for every type.
Status BucketRows::encode(const columnar::Batch& batch, std::vector<EncodedLakeRow>& page) const {
  const int last = batch->num_columns() - 1;
  const auto times = std::static_pointer_cast<arrow::TimestampArray>(batch->column(last));
  const columnar::Batch columns = STROM_TRY(columnar::from_arrow(batch->RemoveColumn(last)));
  const auto message = STROM_TRY(columnar::from_arrow(
      arrow::ipc::SerializeRecordBatch(*columns, arrow::ipc::IpcWriteOptions::Defaults())));
  const model::DataType row_type = table_.schema.row_type();
  const auto rows = STROM_TRY(
      format::arrow::read_rows(ByteView(message->data(), static_cast<size_t>(message->size())), row_type));
  int64_t index = 0;
  for (const format::RowValue& row : rows) {
    const Buffer encoded =
        STROM_TRY(format::encode_row(format::row_format(table_.options.kv_format), row_type, row));
    page.push_back({STROM_TRY(keys_.encode(row)), format::KvValue{table_.schema_id, encoded}.encode(),
                    times->IsNull(index) ? -1 : times->Value(index)});
    ++index;
  }
  return {};
}

Result<std::vector<EncodedLakeRow>> BucketRows::next_page() {
  std::vector<EncodedLakeRow> page;
  if (!STROM_TRY(fill())) return page;
  const size_t row_bytes =
      kEncodedRowOverhead + (columnar::memory_of(*batch_) / static_cast<size_t>(batch_->num_rows()));
  const int64_t count = std::clamp<int64_t>(static_cast<int64_t>(kBucketPageBytes / row_bytes), 1,
                                            batch_->num_rows() - position_);
  std::vector<int32_t> wanted(static_cast<size_t>(count));
  std::iota(wanted.begin(), wanted.end(), static_cast<int32_t>(position_));
  position_ += count;
  STROM_TRY(encode(STROM_TRY(columnar::take(batch_, wanted)), page));
  return page;
}

}  // namespace strom::tier
