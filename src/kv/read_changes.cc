#include <limits>

#include "base/endian.h"
#include "format/arrow/encoded_reader.h"
#include "format/log_batch_records.h"
#include "format/row/row_converter.h"
#include "kv/changelog.h"
#include "kv/recode_fields.h"

namespace strom::kv {

using format::ChangeType;
using format::FieldBytes;
using format::RowLayout;

namespace {

// Turns the records of one batch into changes, as fields of rows in the format of the state.
class ChangeReader {
 public:
  ChangeReader(const format::LogBatchView& batch, const TableRows& table, const format::KeyEncoder& keys,
               bool all_images)
      : batch_(batch),
        table_(table),
        keys_(keys),
        all_images_(all_images),
        newest_(table.format, table.schemas->latest().row_type) {
    // Columns that were added after the batch stay null.
    fields_.resize(newest_.arity());
    changes_.reserve(static_cast<size_t>(batch.record_count()));
  }

  // For a batch whose schema is not a prefix of the newest.
  Status convert_from(const model::DataType& row_type);
  Status read_arrow(const model::DataType& row_type);
  Status read_rows(const model::DataType& row_type);
  std::vector<StateChange> take() { return std::move(changes_); }

 private:
  Status add(ChangeType type);
  // Where the fields of a record are read into.
  std::vector<FieldBytes>& logged_fields() { return sources_.empty() ? fields_ : old_fields_; }
  Status convert_fields();

  const format::LogBatchView& batch_;
  const TableRows& table_;
  const format::KeyEncoder& keys_;
  const bool all_images_;
  RowLayout newest_;
  std::vector<FieldBytes> fields_;
  std::vector<StateChange> changes_;
  int32_t next_ = 0;
  // Set by convert_from().
  const model::DataType* old_type_ = nullptr;
  std::vector<model::ColumnSource> sources_;
  std::vector<FieldBytes> old_fields_;
  std::vector<Buffer> widened_;
};

Status ChangeReader::convert_from(const model::DataType& row_type) {
  old_type_ = &row_type;
  sources_ = STROM_TRY(model::map_columns(row_type, table_.schemas->latest().row_type));
  old_fields_.resize(row_type.fields.size());
  widened_.resize(sources_.size());
  return {};
}

Status ChangeReader::convert_fields() {
  for (size_t i = 0; i < sources_.size(); ++i) {
    if (!sources_[i].index) continue;
    const size_t source = *sources_[i].index;
    fields_[i] = old_fields_[source];
    if (!sources_[i].widened || fields_[i].is_null()) continue;
    const model::DataType& wide = table_.schemas->latest().row_type.fields[i].type;
    fields_[i] = STROM_TRY(
        format::widen_field(table_.format, old_type_->fields[source].type, wide, fields_[i], widened_[i]));
  }
  return {};
}

Status ChangeReader::add(ChangeType type) {
  const model::Offset offset = batch_.base_offset() + next_++;
  if (type == ChangeType::kUpdateBefore && !all_images_) return {};
  if (type == ChangeType::kAppendOnly) {
    return make_error(ErrorCode::kCorruptRecord, "unexpected append-only record at changelog offset {}",
                      offset);
  }
  if (!sources_.empty()) STROM_TRY(convert_fields());
  StateChange& change = changes_.emplace_back();
  change.offset = offset;
  change.type = type;
  STROM_TRY(keys_.encode(table_.format, fields_, change.key));
  if (type == ChangeType::kDelete && !all_images_) return {};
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
    STROM_TRY(rows.read(i, logged_fields()));
    STROM_TRY(add(*type));
  }
  return {};
}

Status ChangeReader::read_rows(const model::DataType& row_type) {
  const RowLayout logged(format::row_format(table_.options.log_format), row_type);
  const std::span<FieldBytes> fields = std::span(logged_fields()).first(logged.arity());
  std::vector<Buffer> storage(fields.size());
  format::RowRecordIterator records(batch_.records(), batch_.record_count());
  while (STROM_TRY(records.next())) {
    STROM_TRY(logged.split(records.record().row, fields));
    if (logged.format() != table_.format)
      STROM_TRY(recode_fields(row_type, logged.format(), table_.format, fields, storage));
    STROM_TRY(add(records.record().change));
  }
  return {};
}

Result<std::vector<StateChange>> read_images(const format::LogBatchView& batch, const TableRows& table,
                                             const format::KeyEncoder& keys, bool all_images) {
  const Schemas::Entry* schema = table.schemas->find(batch.schema());
  if (schema == nullptr) {
    return make_error(ErrorCode::kCorruptRecord,
                      "the batch at offset {} has schema ID {}, but the table's latest is {}",
                      batch.base_offset(), batch.schema(), table.schemas->latest_id());
  }
  ChangeReader reader(batch, table, keys, all_images);
  if (!schema->is_prefix) STROM_TRY(reader.convert_from(schema->row_type));
  const bool arrow = table.options.log_format == model::LogFormat::kArrow;
  STROM_TRY(arrow ? reader.read_arrow(schema->row_type) : reader.read_rows(schema->row_type));
  return reader.take();
}

}  // namespace

Result<std::vector<StateChange>> read_changes(const format::LogBatchView& batch, const TableRows& table,
                                              const format::KeyEncoder& keys) {
  return read_images(batch, table, keys, false);
}

Result<std::vector<StateChange>> read_all_images(const format::LogBatchView& batch, const TableRows& table,
                                                 const format::KeyEncoder& keys) {
  return read_images(batch, table, keys, true);
}

}  // namespace strom::kv
