#include "format/row/row_layout.h"

#include <algorithm>

#include "base/endian.h"
#include "format/row/field_values.h"
#include "format/row/scalar.h"

namespace strom::format {

using model::DataType;
using model::TypeRoot;

namespace {

constexpr size_t kFieldLengthSize = 4;
constexpr uint8_t kNothing = 0;  // what empty values point to

size_t null_bytes(size_t arity) { return (arity + 7) / 8; }

}  // namespace

FieldBytes FieldBytes::of(ByteView bytes) {
  return {.data = bytes.data() != nullptr ? bytes.data() : &kNothing, .size = bytes.size()};
}

// Where the next field begins.
struct RowLayout::Cursor {
  const uint8_t* row;
  const uint8_t* at;
  const uint8_t* end;
  const uint8_t* next_length;  // INDEXED
};

RowLayout::Shape RowLayout::shape_of(RowFormat format, const DataType& type) {
  const bool compacted = format == RowFormat::kCompacted;
  const auto fixed = [](size_t width) {
    return Shape{.kind = Kind::kFixed, .width = static_cast<uint32_t>(width)};
  };
  switch (type.root) {
    case TypeRoot::kInteger:
    case TypeRoot::kDate:
    case TypeRoot::kTime:
      return compacted ? Shape{Kind::kVarint32, 0} : fixed(4);
    case TypeRoot::kBigInt:
      return compacted ? Shape{Kind::kVarint64, 0} : fixed(8);
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      if (!compacted) return fixed(is_compact_timestamp(type) ? 8 : 12);
      return {is_compact_timestamp(type) ? Kind::kVarint64 : Kind::kTimestamp, 0};
    case TypeRoot::kDecimal:
      if (!is_compact_decimal(type)) break;
      return compacted ? Shape{Kind::kVarint64, 0} : fixed(8);
    case TypeRoot::kChar:
    case TypeRoot::kBinary:
      if (compacted) break;
      return fixed(static_cast<size_t>(type.length));
    default:
      if (const size_t width = scalar_size(type)) return fixed(width);
  }
  return {compacted ? Kind::kLengthBefore : Kind::kLengthInHeader, 0};
}

RowLayout::RowLayout(RowFormat format, const DataType& row_type) : format_(format) {
  STROM_CHECK(format != RowFormat::kAligned && row_type.root == TypeRoot::kRow,
              "the layout of {} in format {}", row_type, static_cast<int>(format));
  shapes_.reserve(row_type.fields.size());
  values_start_ = null_bytes(row_type.fields.size());
  for (const model::DataField& field : row_type.fields) {
    shapes_.push_back(shape_of(format, field.type));
    if (shapes_.back().kind == Kind::kLengthInHeader) values_start_ += kFieldLengthSize;
  }
}

Error RowLayout::broken_at(size_t index) const {
  return make_error(ErrorCode::kCorruptRecord,
                    "expected {} row of {} fields, but field {} (zero-based) extends past the end of the row "
                    "or is invalid for its type",
                    format_ == RowFormat::kCompacted ? "a COMPACTED" : "an INDEXED", arity(), index);
}

Result<RowLayout::Cursor> RowLayout::begin(ByteView row) const {
  if (row.size() < values_start_) {
    return make_error(ErrorCode::kCorruptRecord, "expected a row of {} fields, found {} bytes", arity(),
                      row.size());
  }
  return Cursor{.row = row.data(),
                .at = row.data() + values_start_,
                .end = row.data() + row.size(),
                .next_length = row.data() + null_bytes(arity())};
}

// False when the field is broken. Inline: this is what merging and logging a row costs.
inline bool RowLayout::cut(Cursor& cursor, size_t index, FieldBytes& field) const {
  if ((cursor.row[index / 8] >> index % 8 & 1) != 0) {
    field = {};
    return true;
  }
  size_t size = 0;
  switch (shapes_[index].kind) {
    case Kind::kFixed:
      size = shapes_[index].width;
      break;
    case Kind::kVarint32:
      size = internal::varint_size(cursor.at, cursor.end, 32);
      if (size == 0) return false;
      break;
    case Kind::kVarint64:
      size = internal::varint_size(cursor.at, cursor.end, 64);
      if (size == 0) return false;
      break;
    case Kind::kTimestamp: {
      const size_t millis = internal::varint_size(cursor.at, cursor.end, 64);
      const size_t nanos = millis == 0 ? 0 : internal::varint_size(cursor.at + millis, cursor.end, 32);
      if (nanos == 0) return false;
      size = millis + nanos;
      break;
    }
    case Kind::kLengthBefore:
      if (internal::varint_size(cursor.at, cursor.end, 32) == 0) return false;
      size = internal::varint_at(cursor.at);
      break;
    case Kind::kLengthInHeader:
      size = load_le<uint32_t>(cursor.next_length);
      cursor.next_length += kFieldLengthSize;
      break;
  }
  if (size > static_cast<size_t>(cursor.end - cursor.at)) return false;
  field = {.data = cursor.at, .size = size};
  cursor.at += size;
  return true;
}

Status RowLayout::split(ByteView row, std::span<FieldBytes> fields) const {
  Cursor cursor = STROM_TRY(begin(row));
  for (size_t i = 0; i < arity(); ++i) {
    if (!cut(cursor, i, fields[i])) [[unlikely]]
      return broken_at(i);
  }
  if (cursor.at != cursor.end) {
    return make_error(ErrorCode::kCorruptRecord, "{} bytes follow the {} fields of a row",
                      cursor.end - cursor.at, arity());
  }
  for (FieldBytes& field : fields.subspan(arity())) field = {};
  return {};
}

Result<FieldBytes> RowLayout::field(ByteView row, size_t index) const {
  Cursor cursor = STROM_TRY(begin(row));
  FieldBytes field;
  for (size_t i = 0; i <= index; ++i) {
    if (!cut(cursor, i, field)) return broken_at(i);
  }
  return field;
}

size_t RowLayout::joined_size(std::span<const FieldBytes> fields) const {
  size_t size = values_start_;
  for (size_t i = 0; i < arity(); ++i) {
    size += fields[i].size;
    if (shapes_[i].kind != Kind::kLengthBefore || fields[i].is_null()) continue;
    for (size_t rest = fields[i].size; rest >= 0x80; rest >>= 7) ++size;
    ++size;
  }
  return size;
}

void RowLayout::join(std::span<const FieldBytes> fields, MutableBytes to) const {
  std::fill_n(to.begin(), values_start_, uint8_t{0});
  uint8_t* next_length = to.data() + null_bytes(arity());
  uint8_t* at = to.data() + values_start_;
  for (size_t i = 0; i < arity(); ++i) {
    const FieldBytes& field = fields[i];
    if (field.is_null()) {
      to[i / 8] |= static_cast<uint8_t>(1 << i % 8);
      continue;
    }
    if (shapes_[i].kind == Kind::kLengthBefore) {
      size_t rest = field.size;
      for (; rest >= 0x80; rest >>= 7) *at++ = static_cast<uint8_t>(rest | 0x80);
      *at++ = static_cast<uint8_t>(rest);
    } else if (shapes_[i].kind == Kind::kLengthInHeader) {
      store_le(next_length, static_cast<uint32_t>(field.size));
      next_length += kFieldLengthSize;
    }
    at = std::copy_n(field.data, field.size, at);
  }
}

}  // namespace strom::format
