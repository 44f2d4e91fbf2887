#include "kv/merge/written_rows.h"

#include <algorithm>
#include <utility>

#include "format/row/field_values.h"

namespace strom::kv {

using format::FieldBytes;
using format::Timestamp;
using format::Value;
using model::DataType;
using model::TypeRoot;

namespace {

// Rows have milliseconds, or nanoseconds where the precision is above 3; Arrow has seconds for a precision of
// 0, and microseconds from 4 to 6.
bool may_have_more(const DataType& type) {
  const bool is_timestamp = type.root == TypeRoot::kTimestamp || type.root == TypeRoot::kTimestampLtz;
  if (is_timestamp) return type.precision == 0 || (type.precision > 3 && type.precision <= 6);
  if (type.root == TypeRoot::kTime) return type.precision == 0;
  return std::ranges::any_of(type.children, may_have_more) ||
         std::ranges::any_of(type.fields, may_have_more, &model::DataField::type);
}

Timestamp cut(const DataType& type, Timestamp time) {
  if (type.precision == 0) time.millis = time.millis / 1'000 * 1'000;
  if (type.precision <= 6) time.nanos_of_milli = time.nanos_of_milli / 1'000 * 1'000;
  return time;
}

template <class T>
bool replace(T& old, T value) {
  return std::exchange(old, value) != value;
}

bool cut(const DataType& type, Value& value);

bool cut_all(const DataType& type, std::vector<Value>& values) {
  bool changed = false;
  for (Value& value : values) changed |= cut(type, value);
  return changed;
}

// A time, or those in an array, map or row; false when none had more than is logged.
bool cut(const DataType& type, Value& value) {
  if (value.is_null()) return false;
  bool changed = false;
  switch (type.root) {
    case TypeRoot::kTime: {
      auto& millis = value.get<int32_t>();
      return type.precision == 0 && replace(millis, millis / 1'000 * 1'000);
    }
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return replace(value.get<Timestamp>(), cut(type, value.get<Timestamp>()));
    case TypeRoot::kArray:
      return cut_all(type.element(), value.get<format::ArrayValue>().elements);
    case TypeRoot::kMap:
      changed = cut_all(type.key(), value.get<format::MapValue>().keys);
      return cut_all(type.value(), value.get<format::MapValue>().values) || changed;
    case TypeRoot::kRow:
      for (size_t i = 0; i < type.fields.size(); ++i)
        changed |= cut(type.fields[i].type, value.get<format::RowValue>().fields[i]);
      return changed;
    default:
      return false;
  }
}

// The times in a field; true when it is one in `made` now, which has less.
Result<bool> cut_field(format::RowFormat format, const DataType& type, FieldBytes& field, Buffer& made) {
  if (field.is_null()) return false;
  Value value = STROM_TRY(format::field_value(format, type, field));
  if (!cut(type, value)) return false;
  field = STROM_TRY(format::encode_field(format, type, value, made));
  return true;
}

// The beginning of a key.
std::string shown(ByteView key) { return to_hex(key.first(std::min<size_t>(key.size(), 32))); }

Error other_key(const DataType& key_type, ByteView expected, ByteView found) {
  std::string columns;
  for (const model::DataField& column : key_type.fields)
    columns += (columns.empty() ? "" : ", ") + column.name;
  return make_error(ErrorCode::kCorruptRecord,
                    "key mismatch: expected {} from the row's key columns ({}), found {}; a time value in a "
                    "key must not exceed its column's precision, and a BINARY(n) value must have n bytes",
                    shown(expected), columns, shown(found));
}

}  // namespace

WrittenRows::WrittenRows(std::shared_ptr<const TableRows> table, const format::KeyEncoder& keys)
    : rows_(std::move(table)), keys_(keys) {
  if (rows_.table().options.log_format != model::LogFormat::kArrow)
    return;  // its rows are logged as they are
  for (size_t i = 0; i < rows_.arity(); ++i) {
    if (may_have_more(rows_.type_of(i))) columns_.push_back(i);
  }
}

Result<StoredRow> WrittenRows::accept(ByteView key, const StoredRow& row, MadeRows& made) const {
  const format::RowFormat format = rows_.table().format;
  std::vector<FieldBytes>& fields = made.new_fields;
  STROM_TRY(rows_.split(row, fields));
  made.values.resize(std::max(made.values.size(), columns_.size()));
  bool changed = false;
  for (size_t i = 0; i < columns_.size(); ++i) {
    FieldBytes& field = fields[columns_[i]];
    changed |= STROM_TRY(cut_field(format, rows_.type_of(columns_[i]), field, made.values[i]));
  }
  STROM_TRY(keys_.encode(format, fields, made.key));
  if (!std::ranges::equal(made.key, key)) return other_key(keys_.key_type(), made.key, key);
  if (!changed) return row;
  // Mergers work in the memory that the cut fields have.
  const StoredRow accepted = rows_.join(fields, made).row;
  STROM_TRY(rows_.split(accepted, fields));
  return accepted;
}

}  // namespace strom::kv
