#include "tier/lake_rows.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/buffer.h>
#include <arrow/record_batch.h>

#include "columnar/arrow_status.h"
#include "columnar/keys.h"
#include "tier/table_reader.h"

namespace strom::tier {

using columnar::Batch;

namespace {

constexpr int kSystemColumns = 4;

template <class T>
std::span<const T> system_values(const arrow::RecordBatch& changes, int index) {
  const int column = changes.num_columns() - kSystemColumns + index;
  return {changes.column_data(column)->GetValues<T>(1), static_cast<size_t>(changes.num_rows())};
}

// The values of `source`, if any, with `absent` in place of nulls.
template <class T>
std::shared_ptr<arrow::Array> filled_column(const std::shared_ptr<arrow::DataType>& type, int64_t rows,
                                            const arrow::Array* source, T absent) {
  std::vector<T> values(static_cast<size_t>(rows), absent);
  for (int64_t row = 0; source != nullptr && row < rows; ++row) {
    if (source->IsValid(row)) values[static_cast<size_t>(row)] = source->data()->GetValues<T>(1)[row];
  }
  return arrow::MakeArray(
      arrow::ArrayData::Make(type, rows, {nullptr, arrow::Buffer::FromVector(std::move(values))}, 0));
}

// The table's columns and the system columns that a lake table has.
columnar::SchemaPtr stored_schema(const arrow::Schema& changes) {
  arrow::FieldVector fields = changes.fields();
  fields.pop_back();
  for (auto field = fields.end() - (kSystemColumns - 1); field != fields.end(); ++field)
    *field = (*field)->WithNullable(true);
  return arrow::schema(std::move(fields));
}

}  // namespace

RowPlaces::RowPlaces(const arrow::RecordBatch& batch)
    : buckets(system_values<int32_t>(batch, 0)),
      offsets(system_values<int64_t>(batch, 1)),
      timestamps(system_values<int64_t>(batch, 2)),
      changes(system_values<int8_t>(batch, 3)) {}

Status read_all(columnar::BatchStream stream, const RowConsumer& consume) {
  while (const Batch batch = STROM_TRY(stream())) {
    if (batch->num_rows() > 0) STROM_TRY(consume(batch));
  }
  return {};
}

Status read_lake_rows(const model::TableInfo& table, const columnar::Split& split,
                      const RowConsumer& consume) {
  const columnar::SchemaPtr schema = columnar::change_schema(table.schema.columns());
  const auto change = table.has_primary_key() ? format::ChangeType::kInsert : format::ChangeType::kAppendOnly;
  return read_all(STROM_TRY(split.open(stored_schema(*schema))), [&](const Batch& stored) {
    arrow::ArrayVector columns = stored->columns();
    const size_t first = table.schema.columns().size();
    const int64_t rows = stored->num_rows();
    const auto type = [&](size_t index) { return schema->fields()[first + index]->type(); };
    const arrow::Array* buckets = split.bucket < 0 ? columns[first].get() : nullptr;
    columns[first] = filled_column<int32_t>(type(0), rows, buckets, std::max(split.bucket, 0));
    columns[first + 1] = filled_column<int64_t>(type(1), rows, columns[first + 1].get(), kAbsentOffset);
    columns[first + 2] = filled_column<int64_t>(type(2), rows, columns[first + 2].get(), -1);
    columns.push_back(filled_column<int8_t>(type(3), rows, nullptr, static_cast<int8_t>(change)));
    return consume(arrow::RecordBatch::Make(schema, rows, std::move(columns)));
  });
}

Result<bool> has_offsets(const std::vector<columnar::Split>& splits) {
  const auto schema = arrow::schema({arrow::field(columnar::kOffsetColumn, arrow::int64())});
  for (const columnar::Split& split : splits) {
    columnar::BatchStream offsets = STROM_TRY(split.open(schema));
    while (const Batch batch = STROM_TRY(offsets())) {
      if (batch->column(0)->null_count() < batch->num_rows()) return true;
    }
  }
  return false;
}

Result<std::map<std::string, std::vector<columnar::Split>>> splits_by_partition(
    const model::TableInfo& table, std::vector<columnar::Split> splits) {
  std::map<std::string, std::vector<columnar::Split>> partitions;
  for (columnar::Split& split : splits) {
    const std::string name = STROM_TRY(partition_name(table, split.partition));
    partitions[name].push_back(std::move(split));
  }
  return partitions;
}

Result<Batch> rows_where(const Batch& rows, const std::function<bool(size_t)>& wanted) {
  std::vector<int32_t> kept;
  for (int32_t row = 0; row < rows->num_rows(); ++row) {
    if (wanted(static_cast<size_t>(row))) kept.push_back(row);
  }
  if (kept.empty()) return rows->Slice(0, 0);
  return std::ssize(kept) == rows->num_rows() ? rows : columnar::take(rows, kept);
}

Result<Batch> as_deletes(const Batch& changes) {
  const int last = changes->num_columns() - 1;
  const auto& field = changes->schema()->field(last);
  return columnar::from_arrow(
      changes->SetColumn(last, field,
                         filled_column<int8_t>(field->type(), changes->num_rows(), nullptr,
                                               static_cast<int8_t>(format::ChangeType::kDelete))));
}

Result<std::vector<uint64_t>> content_hashes(const model::TableInfo& table, const arrow::RecordBatch& rows) {
  std::vector<std::string> names;
  for (const model::Column& column : table.schema.columns()) {
    // Iceberg rounds nanoseconds down.
    const bool rounded = table.options.lake_format == model::LakeFormat::kIceberg &&
                         rows.GetColumnByName(column.name)->type()->ToString().contains("[ns");
    if (!rounded) names.push_back(column.name);
  }
  const columnar::Keys contents = STROM_TRY(columnar::Keys::of(rows, names));
  std::vector<uint64_t> hashes(contents.size());
  for (size_t row = 0; row < hashes.size(); ++row) hashes[row] = std::hash<std::string_view>()(contents[row]);
  return hashes;
}

// Half the TTL is left for reading the KV store. An event time says nothing about when a row was written.
StateExpectation::StateExpectation(const model::TableInfo& table, bool with_offsets, int64_t tiered,
                                   int64_t now_ms)
    : with_offsets_(with_offsets), tiered_(tiered) {
  const std::optional<Millis> ttl = table.options.kv_ttl;
  if (!ttl) return;
  oldest_alive_ =
      table.options.kv_ttl_time_column ? INT64_MAX : std::max<int64_t>(now_ms - ttl->count() / 2, 0);
  if (!table.options.kv_ttl_time_column) valid_until_ = now_ms + ttl->count() / 2;
}

bool StateExpectation::was_tiered(int64_t offset, int64_t timestamp) const {
  if (offset == kAbsentOffset) return !with_offsets_;
  return offset == -1 ? timestamp == -1 : offset < tiered_ && timestamp > 0;
}

bool StateExpectation::expects(int64_t offset, int64_t timestamp) const {
  const bool expected = was_tiered(offset, timestamp) && timestamp >= oldest_alive_;
  has_expected_ = has_expected_ || expected;
  return expected;
}

Status StateExpectation::check_still_valid(int64_t now_ms) const {
  if (!has_expected_ || now_ms <= valid_until_) return {};
  return make_error(ErrorCode::kRequestTimeOut,
                    "reading the KV store took more than half the row TTL; retry");
}

}  // namespace strom::tier
