#include "kafka/table_records.h"

#include <algorithm>
#include <numeric>

#include "format/arrow/encoded_reader.h"
#include "format/log_batch.h"
#include "format/log_batch_records.h"
#include "format/row/field_values.h"
#include "kafka/batch_builder.h"
#include "text/json_value.h"

namespace strom::kafka {

using format::ChangeType;
using format::FieldBytes;
using model::Offset;

namespace {

// The most that a record adds to its key and value: its length, attributes, deltas, sizes and header count.
constexpr size_t kTableRecordOverhead = 23;

// Writes some columns of rows as a JSON object.
class JsonObjectWriter {
 public:
  JsonObjectWriter(const model::Schema& schema, format::RowFormat format, const std::vector<size_t>& columns)
      : format_(format) {
    for (const size_t index : columns) {
      const model::Column& column = schema.columns()[index];
      const std::string name = text::json_text(format::Value(column.name), model::DataType::string());
      members_.push_back({index, &column.type, (members_.empty() ? "{" : ",") + name + ":"});
    }
  }

  // The result is valid until the next call.
  Result<ByteView> write(std::span<const FieldBytes> fields) {
    text_.clear();
    for (const Member& member : members_) {
      text_ += member.prefix;
      STROM_TRY(write_value(*member.type, fields[member.index]));
    }
    text_ += '}';
    return as_bytes(text_);
  }

 private:
  struct Member {
    size_t index;
    const model::DataType* type;
    std::string prefix;
  };

  static bool is_plain(uint8_t byte) { return byte >= ' ' && byte <= '~' && byte != '"' && byte != '\\'; }

  // The most common values bypass the JSON library.
  Status write_value(const model::DataType& type, FieldBytes field) {
    if (field.is_null()) {
      text_ += "null";
    } else if (type.root == model::TypeRoot::kInteger) {
      text_ += fmt::format_int(format::int32_value(format_, field)).c_str();
    } else if (type.root == model::TypeRoot::kBigInt) {
      text_ += fmt::format_int(format::int64_value(format_, field)).c_str();
    } else if (type.root == model::TypeRoot::kString && std::ranges::all_of(field.view(), is_plain)) {
      text_.append(1, '"').append(as_text(field.view())).append(1, '"');
    } else {
      text_ += text::json_text(STROM_TRY(format::field_value(format_, type, field)), type);
    }
    return {};
  }

  format::RowFormat format_;
  std::vector<Member> members_;
  std::string text_;
};

std::vector<size_t> all_columns(const model::Schema& schema) {
  std::vector<size_t> columns(schema.columns().size());
  std::iota(columns.begin(), columns.end(), 0);
  return columns;
}

std::vector<size_t> key_columns(const model::Schema& schema) {
  std::vector<size_t> columns;
  for (const std::string& name : schema.primary_key()) columns.push_back(schema.index_of(name).value());
  return columns;
}

class TableConverter {
 public:
  TableConverter(const model::TableInfo& table, Offset from, size_t max_bytes)
      : table_(table),
        row_type_(table.schema.row_type()),
        layout_(format::row_format(table.options.log_format), row_type_),
        keys_(table.schema, layout_.format(), key_columns(table.schema)),
        values_(table.schema, layout_.format(), all_columns(table.schema)),
        fields_(row_type_.fields.size()),
        max_bytes_(max_bytes),
        result_{.next = from} {}

  Result<TableRecords> convert(ByteView batches) && {
    format::LogBatchIterator iterator(batches, format::PartialTail::kError);
    while (!is_full_ && STROM_TRY(iterator.next())) {
      const Status added = add_batch(iterator.batch());
      if (added.ok()) continue;
      if (!result_.batches.empty()) break;
      return in_context(added.error(), "failed to convert the batch at offset {} of {}",
                        iterator.batch().base_offset(), table_.path);
    }
    return std::move(result_);
  }

 private:
  Status add_batch(const format::LogBatchView& batch) {
    if (batch.next_offset() <= result_.next) return {};
    if (!result_.batches.empty() && result_.batches.size() + kBatchHeaderBytes > max_bytes_) {
      is_full_ = true;
      return {};
    }
    const Offset first = std::max(result_.next, batch.base_offset());
    timestamp_ = batch.commit_timestamp().value;
    next_ = batch.header().is_empty() ? batch.next_offset() : first;
    BatchHeader header{.base_offset = first,
                       .flags = BatchHeader::kLogAppendTime,
                       .base_timestamp = timestamp_,
                       .max_timestamp = timestamp_};
    builder_.emplace(header);
    if (!batch.header().is_empty()) STROM_TRY(add_rows(batch));
    if (next_ == first) return {};
    header.record_count = builder_->record_count();
    header.last_offset_delta = static_cast<int32_t>(next_ - first - 1);
    Buffer bytes = std::move(*builder_).finish();
    // The batch also covers the gaps after its last record.
    if (RecordBatch::parse(bytes).value().header.last_offset() != header.last_offset())
      write_batch_header(bytes, header);
    append(result_.batches, bytes);
    result_.next = next_;
    return {};
  }

  Status add_rows(const format::LogBatchView& batch) {
    if (batch.schema() != table_.schema_id) {
      return make_error(batch.schema() > table_.schema_id ? ErrorCode::kStorage : ErrorCode::kCorruptRecord,
                        "it has schema {}, expected {}", batch.schema(), table_.schema_id);
    }
    if (table_.options.log_format == model::LogFormat::kArrow) return add_arrow_rows(batch);
    format::RowRecordIterator records(batch.records(), batch.record_count());
    for (Offset offset = batch.base_offset(); !is_full_ && STROM_TRY(records.next());
         offset = offset.next()) {
      if (offset < next_) continue;
      STROM_TRY(layout_.split(records.record().row, fields_));
      STROM_TRY(add_row(records.record().change));
    }
    return {};
  }

  Status add_arrow_rows(const format::LogBatchView& batch) {
    const format::ArrowRecords records = STROM_TRY(batch.arrow_records());
    auto reader = STROM_TRY(format::arrow::EncodedReader::open(records.message, row_type_, layout_.format()));
    if (reader.row_count() != static_cast<size_t>(batch.record_count())) {
      return make_error(ErrorCode::kCorruptRecord, "it has {} rows, expected {}", reader.row_count(),
                        batch.record_count());
    }
    for (auto row = static_cast<size_t>(next_ - batch.base_offset()); !is_full_ && row < reader.row_count();
         ++row) {
      const auto change =
          format::change_type_of(records.change_types.empty() ? 0 : records.change_types[row]);
      if (!change) return make_error(ErrorCode::kCorruptRecord, "row {} has an unknown change type", row);
      if (*change != ChangeType::kUpdateBefore) STROM_TRY(reader.read(row, fields_));
      STROM_TRY(add_row(*change));
    }
    return {};
  }

  // Adds the row in `fields_` at `next_`, unless the result is full.
  Status add_row(ChangeType change) {
    if (change != ChangeType::kUpdateBefore) {
      Record record{.offset = next_, .timestamp = timestamp_};
      if (table_.has_primary_key()) record.key = STROM_TRY(keys_.write(fields_));
      if (change != ChangeType::kDelete) record.value = STROM_TRY(values_.write(fields_));
      const size_t size = kTableRecordOverhead + record.key.value_or(ByteView()).size() +
                          record.value.value_or(ByteView()).size();
      const bool is_first = result_.batches.empty() && builder_->record_count() == 0;
      is_full_ = !is_first && result_.batches.size() + builder_->size() + size > max_bytes_;
      if (is_full_) return {};
      builder_->add(record);
    }
    next_ = next_.next();
    return {};
  }

  const model::TableInfo& table_;
  const model::DataType row_type_;
  const format::RowLayout layout_;
  JsonObjectWriter keys_;
  JsonObjectWriter values_;
  std::vector<FieldBytes> fields_;
  const size_t max_bytes_;
  TableRecords result_;
  bool is_full_ = false;
  // These belong to the batch that is being converted.
  std::optional<BatchBuilder> builder_;
  int64_t timestamp_ = 0;
  Offset next_;
};

}  // namespace

Result<TableRecords> table_records(const model::TableInfo& table, ByteView batches, Offset from,
                                   size_t max_bytes) {
  return TableConverter(table, from, max_bytes).convert(batches);
}

}  // namespace strom::kafka
