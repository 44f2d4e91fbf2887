#include <limits>

#include "base/endian.h"
#include "format/arrow/encoded_reader.h"
#include "format/log_batch_records.h"
#include "kv/changelog.h"
#include "kv/recode_fields.h"

namespace strom::kv {

using format::ChangeType;
using format::FieldBytes;
using format::RowFormat;
using format::RowLayout;

namespace {

// Turns the records of one batch into changes, as fields of rows in the format of the state.
class ChangeReader {
 public:
  ChangeReader(const format::LogBatchView& batch, const TableRows& table, const format::KeyEncoder& keys)
      : batch_(batch), table_(table), keys_(keys), newest_(table.format, table.schemas->latest().row_type) {
    // Columns that were added after the batch stay null.
    fields_.resize(newest_.arity());
    changes_.reserve(static_cast<size_t>(batch.record_count()));
  }

  Status read_arrow(const model::DataType& row_type);
  Status read_rows(const model::DataType& row_type);
  std::vector<StateChange> take() { return std::move(changes_); }

 private:
  Status add(ChangeType type);

  const format::LogBatchView& batch_;
  const TableRows& table_;
  const format::KeyEncoder& keys_;
  RowLayout newest_;
  std::vector<FieldBytes> fields_;
  std::vector<StateChange> changes_;
  int32_t next_ = 0;
};

Status ChangeReader::add(ChangeType type) {
  const model::Offset offset = batch_.base_offset() + next_++;
  if (type == ChangeType::kUpdateBefore) return {};
  if (type == ChangeType::kAppendOnly) {
    return make_error(ErrorCode::kCorruptRecord, "unexpected append-only record at changelog offset {}",
                      offset);
  }
  StateChange& change = changes_.emplace_back();
  change.offset = offset;
  change.type = type;
  STROM_TRY(keys_.encode(table_.format, fields_, change.key));
  if (type == ChangeType::kDelete) return {};
  // As format::KvValue::encode() writes it.
  constexpr size_t kSchemaSize = sizeof(int16_t);
  Buffer& value = change.value.emplace(kSchemaSize + newest_.joined_size(fields_));
  store_le(value.data(), static_cast<int16_t>(table_.schemas->latest_id().value));
  newest_.join(fields_, MutableBytes(value).subspan(kSchemaSize));
  return {};
}

Status ChangeReader::read_arrow(const model::DataType& row_type) {
  if (batch_.record_count() == 0) return {};
  const format::ArrowRecords records = STROM_TRY(batch_.arrow_records());
  // The log is our own, and its batches have the size that a put gave them.
  constexpr size_t kNoLimit = std::numeric_limits<size_t>::max();
  auto rows = STROM_TRY(format::arrow::EncodedReader::open(
      records.message, row_type, table_.format, {.decompressed_bytes = kNoLimit, .values = kNoLimit}));
  if (rows.row_count() != records.change_types.size()) {
    return make_error(ErrorCode::kCorruptRecord, "{} rows for {} changes", rows.row_count(),
                      records.change_types.size());
  }
  for (size_t i = 0; i < rows.row_count(); ++i) {
    const auto type = format::change_type_of(records.change_types[i]);
    if (!type)
      return make_error(ErrorCode::kCorruptRecord, "change type {} is unknown", records.change_types[i]);
    STROM_TRY(rows.read(i, fields_));
    STROM_TRY(add(*type));
  }
  return {};
}

Status ChangeReader::read_rows(const model::DataType& row_type) {
  const RowLayout logged(format::row_format(table_.options.log_format), row_type);
  std::vector<Buffer> storage(fields_.size());
  format::RowRecordIterator records(batch_.records(), batch_.record_count());
  while (STROM_TRY(records.next())) {
    STROM_TRY(logged.split(records.record().row, fields_));
    if (logged.format() != table_.format) {
      STROM_TRY(
          recode_fields(table_.schemas->latest().row_type, logged.format(), table_.format, fields_, storage));
    }
    STROM_TRY(add(records.record().change));
  }
  return {};
}

}  // namespace

Result<std::vector<StateChange>> read_changes(const format::LogBatchView& batch, const TableRows& table,
                                              const format::KeyEncoder& keys) {
  const Schemas::Entry* schema = table.schemas->find(batch.schema());
  if (schema == nullptr) {
    return make_error(ErrorCode::kCorruptRecord,
                      "the batch at offset {} has schema ID {}, but the table's latest is {}",
                      batch.base_offset(), batch.schema(), table.schemas->latest_id());
  }
  ChangeReader reader(batch, table, keys);
  const bool arrow = table.options.log_format == model::LogFormat::kArrow;
  STROM_TRY(arrow ? reader.read_arrow(schema->row_type) : reader.read_rows(schema->row_type));
  return reader.take();
}

}  // namespace strom::kv
