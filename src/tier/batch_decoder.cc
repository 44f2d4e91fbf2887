#include "tier/batch_decoder.h"

#include <map>
#include <numeric>

#include <arrow/api.h>

#include "columnar/arrow_status.h"
#include "format/arrow/codec.h"
#include "format/arrow/layout.h"
#include "format/arrow/writer.h"
#include "format/log_batch.h"
#include "format/row/row_converter.h"

namespace strom::tier {

using columnar::Batch;
using columnar::from_arrow;

namespace {

constexpr size_t kMaxDecodedBytes = size_t{1} << 30;

// Reads the columns of a record batch message, decompressing only those that are wanted.
class MessageColumns {
 public:
  static Result<MessageColumns> parse(ByteView bytes, const model::DataType& row_type) {
    MessageColumns columns;
    columns.message_ = STROM_TRY(format::arrow::parse_message(bytes));
    format::arrow::Layout at;
    for (const model::DataField& field : row_type.fields) {
      columns.starts_.push_back(at);
      const format::arrow::Layout layout = format::arrow::layout_of(field.type);
      at = {at.nodes + layout.nodes, at.buffers + layout.buffers};
    }
    const auto& metadata = columns.message_.metadata;
    if (at != format::arrow::Layout{metadata.nodes.size(), metadata.buffers.size()}) {
      return make_error(ErrorCode::kCorruptRecord, "the batch does not have the columns of its schema");
    }
    return columns;
  }

  // Validated: the bytes come from a client.
  Result<std::shared_ptr<arrow::Array>> read(size_t column, const std::shared_ptr<arrow::DataType>& type) {
    at_ = starts_[column];
    const auto data = STROM_TRY(read_node(type));
    if (data->length != message_.metadata.record_count) {
      return make_error(ErrorCode::kCorruptRecord, "it has {} values in a batch of {} rows", data->length,
                        message_.metadata.record_count);
    }
    auto array = arrow::MakeArray(data);
    STROM_TRY(from_arrow(array->ValidateFull()));
    return array;
  }

 private:
  Result<std::shared_ptr<arrow::ArrayData>> read_node(const std::shared_ptr<arrow::DataType>& type) {
    const format::arrow::FieldNode node = message_.metadata.nodes[at_.nodes++];
    auto data = arrow::ArrayData::Make(type, node.length, node.null_count);
    data->buffers.resize(type->layout().buffers.size());
    for (size_t i = 0; i < data->buffers.size(); ++i, ++at_.buffers) {
      if (i > 0 || node.null_count > 0) data->buffers[i] = STROM_TRY(read_buffer());
    }
    for (const auto& field : type->fields()) data->child_data.push_back(STROM_TRY(read_node(field->type())));
    // MakeArray aborts on these, before they could be validated.
    if (type->id() == arrow::Type::MAP) {
      const arrow::ArrayData& entries = *data->child_data[0];
      if (entries.null_count > 0 || entries.child_data[0]->null_count > 0) {
        return make_error(ErrorCode::kCorruptRecord, "a map has a null key");
      }
    }
    return data;
  }

  // Always in memory of its own: bytes inside a log batch are not aligned.
  Result<std::shared_ptr<arrow::Buffer>> read_buffer() {
    Buffer storage;
    const ByteView bytes = STROM_TRY(format::arrow::decode_buffer(
        message_.metadata.compression, message_.buffer(at_.buffers), budget_, storage));
    if (bytes.data() != storage.data()) storage.assign(bytes.begin(), bytes.end());
    storage.resize(bytes.size());
    if (storage.empty())
      return std::shared_ptr<arrow::Buffer>(STROM_TRY(from_arrow(arrow::AllocateBuffer(0))));
    return arrow::Buffer::FromVector(std::move(storage));
  }

  format::arrow::Message message_;
  std::vector<format::arrow::Layout> starts_;
  format::arrow::Layout at_;
  size_t budget_ = kMaxDecodedBytes;
};

// The table's columns of `schema`; `sources` are their positions in `stored`.
Result<arrow::ArrayVector> read_columns(ByteView bytes, const model::DataType& stored,
                                        const std::vector<std::optional<size_t>>& sources,
                                        const arrow::Schema& schema, int64_t rows) {
  MessageColumns message = STROM_TRY(MessageColumns::parse(bytes, stored));
  arrow::ArrayVector columns;
  for (const std::optional<size_t>& source : sources) {
    const arrow::Field& field = *schema.fields()[columns.size()];
    auto column = source ? message.read(*source, columnar::arrow_type(stored.fields[*source].type))
                         : from_arrow(arrow::MakeArrayOfNull(field.type(), rows));
    if (column.ok()) column = columnar::convert(*column, field.type());
    if (column.ok() && (*column)->length() != rows)
      column = Error{ErrorCode::kCorruptRecord, "wrong number of rows"};
    if (!column.ok()) return in_context(column.error(), "column {}", field.name());
    columns.push_back(*std::move(column));
  }
  return columns;
}

// Collects rows of the wanted columns, and returns them as arrays.
class ColumnBuilder {
 public:
  explicit ColumnBuilder(const std::vector<model::Column>& columns)
      : row_type_(nullable_row(columns)),
        writer_(row_type_),
        wanted_(columns.size()),
        widened_(columns.size()) {}

  Status add(const format::RowValue& row) { return writer_.add(row); }

  // Decodes only the wanted fields of a stored row. The mapping has no filter, and outlives the builder.
  Status add_stored(const client::RowMapping& mapping, ByteView row) {
    if (&mapping != mapping_) {
      STROM_CHECK(!mapping.filter && mapping.sources.size() == wanted_.size(), "a mapping of other rows");
      mapping_ = &mapping;
      layout_ =
          &layouts_.try_emplace(&mapping, format::row_format(mapping.format), mapping.stored).first->second;
      stored_.resize(layout_->arity());
    }
    STROM_TRY(layout_->split(row, stored_));
    for (size_t i = 0; i < wanted_.size(); ++i)
      wanted_[i] = mapping.sources[i] ? stored_[*mapping.sources[i]] : format::FieldBytes();
    for (const auto& [i, type] : mapping.widened) {
      if (wanted_[i].is_null()) continue;
      const model::DataType& narrow = mapping.stored.fields[*mapping.sources[i]].type;
      wanted_[i] = STROM_TRY(format::widen_field(layout_->format(), narrow, type, wanted_[i], widened_[i]));
    }
    size_t bytes = 0;
    for (const format::FieldBytes& field : wanted_) bytes += field.size;
    return writer_.add_fields(layout_->format(), wanted_, bytes);
  }

  Result<arrow::ArrayVector> finish(const arrow::Schema& schema) {
    std::vector<std::optional<size_t>> sources;
    while (sources.size() < wanted_.size()) sources.emplace_back(sources.size());
    const int32_t rows = writer_.record_count();
    return read_columns(writer_.finish(), row_type_, sources, schema, rows);
  }

 private:
  static model::DataType nullable_row(const std::vector<model::Column>& columns) {
    std::vector<model::DataField> fields;
    fields.reserve(columns.size());
    for (const model::Column& column : columns)
      fields.push_back({column.name, column.type.with_nullable(true)});
    return model::DataType::row(std::move(fields));
  }

  const model::DataType row_type_;
  format::arrow::ArrowWriter writer_;
  std::map<const client::RowMapping*, format::RowLayout> layouts_;
  const client::RowMapping* mapping_ = nullptr;  // of the last row
  const format::RowLayout* layout_ = nullptr;
  std::vector<format::FieldBytes> stored_;
  std::vector<format::FieldBytes> wanted_;
  std::vector<Buffer> widened_;
};

struct RecordFacts {
  int32_t bucket = 0;
  std::optional<int64_t> first_offset;
  int64_t timestamp_ms = -1;
  std::vector<int8_t> changes;
};

template <class T>
void add_system_column(arrow::ArrayVector& columns, const arrow::Schema& schema, std::vector<T> values) {
  const auto length = std::ssize(values);
  columns.push_back(
      arrow::MakeArray(arrow::ArrayData::Make(schema.fields()[columns.size()]->type(), length,
                                              {nullptr, arrow::Buffer::FromVector(std::move(values))}, 0)));
}

Batch change_batch(arrow::ArrayVector columns, const columnar::SchemaPtr& schema, RecordFacts facts) {
  const size_t rows = facts.changes.size();
  std::vector<int64_t> offsets(rows, -1);
  if (facts.first_offset) std::iota(offsets.begin(), offsets.end(), *facts.first_offset);
  add_system_column(columns, *schema, std::vector<int32_t>(rows, facts.bucket));
  add_system_column(columns, *schema, std::move(offsets));
  add_system_column(columns, *schema, std::vector<int64_t>(rows, facts.timestamp_ms));
  add_system_column(columns, *schema, std::move(facts.changes));
  return arrow::RecordBatch::Make(schema, static_cast<int64_t>(rows), std::move(columns));
}

}  // namespace

Result<Batch> decode_log_rows(const client::LogRows& rows, const std::vector<model::Column>& columns,
                              const columnar::SchemaPtr& schema) {
  const auto batch = STROM_TRY(format::LogBatchView::parse(rows.batch().view()));
  const client::RowMapping& mapping = rows.mapping();
  RecordFacts facts{
      rows.bucket().bucket.value, rows.first_offset().value, batch.commit_timestamp().value, {}};
  if (mapping.format != model::LogFormat::kArrow) {
    ColumnBuilder builder(columns);
    for (const client::ChangedRow& changed : STROM_TRY(rows.decode_changes())) {
      facts.changes.push_back(static_cast<int8_t>(changed.change));
      STROM_TRY(builder.add(changed.row));
    }
    return change_batch(STROM_TRY(builder.finish(*schema)), schema, std::move(facts));
  }
  const format::ArrowRecords records = STROM_TRY(batch.arrow_records());
  if (!std::ranges::all_of(records.change_types,
                           [](uint8_t byte) { return format::change_type_of(byte).has_value(); })) {
    return make_error(ErrorCode::kCorruptRecord, "the batch has an unknown change type");
  }
  facts.first_offset = batch.base_offset().value;
  facts.changes.assign(records.change_types.begin(), records.change_types.end());
  facts.changes.resize(static_cast<size_t>(batch.record_count()),
                       static_cast<int8_t>(format::ChangeType::kAppendOnly));
  auto arrays = STROM_TRY(
      read_columns(records.message, mapping.stored, mapping.sources, *schema, batch.record_count()));
  const Batch whole = change_batch(std::move(arrays), schema, std::move(facts));
  if (rows.row_count() == batch.record_count()) return whole;
  return whole->Slice(rows.first_offset() - batch.base_offset(), rows.row_count());
}

Result<Batch> decode_kv_rows(const client::KvRows& rows, const std::vector<model::Column>& columns,
                             const columnar::SchemaPtr& schema) {
  const std::vector<format::KvValue>& values = rows.values();
  if (values.empty()) return from_arrow(arrow::RecordBatch::MakeEmpty(schema));
  RecordFacts facts{.bucket = rows.bucket().bucket.value};
  facts.changes.resize(values.size(), static_cast<int8_t>(format::ChangeType::kInsert));
  ColumnBuilder builder(columns);
  for (const format::KvValue& value : values)
    STROM_TRY(builder.add_stored(rows.mappings().at(value.schema), value.row));
  return change_batch(STROM_TRY(builder.finish(*schema)), schema, std::move(facts));
}

}  // namespace strom::tier
