#include "format/arrow/encoded_reader.h"

#include "base/endian.h"
#include "format/arrow/column_reader.h"
#include "format/arrow/layout.h"
#include "format/arrow/scalar.h"
#include "format/row/field_values.h"

namespace strom::format::arrow {

using model::DataType;
using model::TypeRoot;

struct EncodedReader::Column {
  const DataType* type;
  ColumnReader::Validity valid;
  std::vector<size_t> offsets;  // CHAR, STRING, BYTES
  Buffer storage;               // of `data`, when it was compressed
  ByteView data;
  std::vector<Value> nested;  // instead of all of these
  Buffer made;                // the field that was read last, when its bytes are not those of the message

  static Result<Column> read(ColumnReader& reader, const DataType& type, size_t count);
  Result<FieldBytes> field(RowFormat format, size_t row);
  FieldBytes text(RowFormat format, ByteView text);
};

Result<EncodedReader::Column> EncodedReader::Column::read(ColumnReader& reader, const DataType& type,
                                                          size_t count) {
  Column column{.type = &type};
  if (type.is_nested()) {
    column.nested = STROM_TRY(reader.read(type, count));
    return column;
  }
  column.valid = STROM_TRY(reader.next_node(count));
  const bool variable = own_buffers(type.root) == 3;
  if (variable) column.offsets = STROM_TRY(reader.next_offsets(count));
  column.data = STROM_TRY(reader.next_buffer(column.storage));
  const size_t width = value_width(type);
  const bool enough = variable                          ? column.offsets.back() <= column.data.size()
                      : type.root == TypeRoot::kBoolean ? count <= column.data.size() * 8
                                                        : count <= column.data.size() / width;
  if (!enough) {
    return corrupt_columns(fmt::format("{} bytes for {} values of {}", column.data.size(), count, type));
  }
  return column;
}

// INDEXED rows pad CHAR with zeros.
FieldBytes EncodedReader::Column::text(RowFormat format, ByteView text) {
  if (format != RowFormat::kIndexed || type->root != TypeRoot::kChar) return FieldBytes::of(text);
  made.assign(text.begin(), text.end());
  made.resize(static_cast<size_t>(type->length));
  return FieldBytes::of(made);
}

Result<FieldBytes> EncodedReader::Column::field(RowFormat format, size_t row) {
  if (type->is_nested()) {
    if (nested[row].is_null()) return FieldBytes{};
    return encode_field(format, *type, nested[row], made);
  }
  if (!valid[row]) return FieldBytes{};
  const size_t width = value_width(*type);
  const uint8_t* at = data.data() + row * width;
  switch (type->root) {
    case TypeRoot::kBoolean:
      made.assign(1, data[row / 8] >> (row % 8) & 1);
      return FieldBytes::of(made);
    case TypeRoot::kInteger:
    case TypeRoot::kDate:
      return encode_int32(format, load_le<int32_t>(at), made);
    case TypeRoot::kBigInt:
      return encode_int64(format, load_le<int64_t>(at), made);
    case TypeRoot::kTime:
      return encode_int32(format, STROM_TRY(load_time(at, *type)), made);
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return encode_timestamp(format, *type, STROM_TRY(load_timestamp(at, *type)), made);
    case TypeRoot::kDecimal:
      return encode_decimal(format, *type, STROM_TRY(load_decimal(at, *type)), made);
    case TypeRoot::kChar:
    case TypeRoot::kString:
    case TypeRoot::kBytes:
      return text(format, data.subspan(offsets[row], offsets[row + 1] - offsets[row]));
    default:
      return FieldBytes{.data = at, .size = width};
  }
}

EncodedReader::EncodedReader(RowFormat format, size_t row_count) : format_(format), row_count_(row_count) {}
EncodedReader::~EncodedReader() = default;
EncodedReader::EncodedReader(EncodedReader&&) noexcept = default;

Result<EncodedReader> EncodedReader::open(ByteView bytes, const DataType& row_type, RowFormat format,
                                          const ReadLimits& limits) {
  const Message message = STROM_TRY(parse_message(bytes));
  EncodedReader reader(format, static_cast<size_t>(message.metadata.record_count));
  ColumnReader columns(message, limits);
  reader.columns_.reserve(row_type.fields.size());
  for (const model::DataField& field : row_type.fields) {
    reader.columns_.push_back(STROM_TRY(Column::read(columns, field.type, reader.row_count_)));
  }
  if (!columns.at_end()) return corrupt_columns("it has more nodes or buffers than its schema requires");
  return reader;
}

Status EncodedReader::read(size_t row, std::span<FieldBytes> fields) {
  for (size_t i = 0; i < columns_.size(); ++i) fields[i] = STROM_TRY(columns_[i].field(format_, row));
  return {};
}

}  // namespace strom::format::arrow
