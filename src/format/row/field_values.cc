#include "format/row/field_values.h"

#include "format/row/byte_reader.h"
#include "format/row/payload.h"
#include "format/row/scalar.h"

namespace strom::format {

using model::DataType;
using model::TypeRoot;

Result<Timestamp> timestamp_value(RowFormat format, const DataType& type, FieldBytes field) {
  if (format == RowFormat::kIndexed) {
    const int32_t nanos = is_compact_timestamp(type) ? 0 : load_le<int32_t>(field.data + 8);
    return make_timestamp(load_le<int64_t>(field.data), nanos);
  }
  const uint8_t* at = field.data;
  const auto millis = static_cast<int64_t>(internal::varint_at(at));
  const auto nanos = is_compact_timestamp(type) ? 0 : static_cast<int32_t>(internal::varint_at(at));
  return make_timestamp(millis, nanos);
}

Result<Int128> decimal_value(RowFormat format, const DataType& type, FieldBytes field) {
  if (is_compact_decimal(type)) return Int128{int64_value(format, field)};
  return from_big_endian(field.view());
}

ByteView text_value(RowFormat format, const DataType& type, FieldBytes field) {
  ByteView text = field.view();
  if (format != RowFormat::kIndexed || type.root != TypeRoot::kChar) return text;
  while (!text.empty() && text.back() == 0) text = text.first(text.size() - 1);
  return text;
}

Result<Value> field_value(RowFormat format, const DataType& type, FieldBytes field) {
  switch (type.root) {
    case TypeRoot::kInteger:
    case TypeRoot::kDate:
    case TypeRoot::kTime:
      return Value(int32_value(format, field));
    case TypeRoot::kBigInt:
      return Value(int64_value(format, field));
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return Value(STROM_TRY(timestamp_value(format, type, field)));
    case TypeRoot::kDecimal:
      return Value(Decimal{.unscaled = STROM_TRY(decimal_value(format, type, field)),
                           .precision = type.precision,
                           .scale = type.scale});
    case TypeRoot::kChar:
    case TypeRoot::kString:
      return Value(strom::to_string(text_value(format, type, field)));
    default:
      if (scalar_size(type) > 0) return load_scalar(field.data, type);
      return decode_payload(format, type, field.view());
  }
}

FieldBytes encode_int32(RowFormat format, int32_t value, Buffer& to) {
  to.clear();
  if (format == RowFormat::kIndexed) {
    put_fixed(to, value);
  } else {
    put_varint(to, static_cast<uint32_t>(value));
  }
  return FieldBytes::of(to);
}

FieldBytes encode_int64(RowFormat format, int64_t value, Buffer& to) {
  to.clear();
  if (format == RowFormat::kIndexed) {
    put_fixed(to, value);
  } else {
    put_varint(to, static_cast<uint64_t>(value));
  }
  return FieldBytes::of(to);
}

FieldBytes encode_timestamp(RowFormat format, const DataType& type, Timestamp value, Buffer& to) {
  const FieldBytes millis = encode_int64(format, value.millis, to);
  if (is_compact_timestamp(type)) return millis;
  if (format == RowFormat::kIndexed) {
    put_fixed(to, value.nanos_of_milli);
  } else {
    put_varint(to, static_cast<uint32_t>(value.nanos_of_milli));
  }
  return FieldBytes::of(to);
}

FieldBytes encode_decimal(RowFormat format, const DataType& type, Int128 unscaled, Buffer& to) {
  if (is_compact_decimal(type)) return encode_int64(format, static_cast<int64_t>(unscaled), to);
  to = to_big_endian(unscaled);
  return FieldBytes::of(to);
}

Result<FieldBytes> encode_field(RowFormat format, const DataType& type, const Value& value, Buffer& to) {
  switch (type.root) {
    case TypeRoot::kInteger:
    case TypeRoot::kDate:
    case TypeRoot::kTime:
      return encode_int32(format, *STROM_TRY(expect<int32_t>(type, value)), to);
    case TypeRoot::kBigInt:
      return encode_int64(format, *STROM_TRY(expect<int64_t>(type, value)), to);
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return encode_timestamp(format, type, STROM_TRY(expect_timestamp(type, value)), to);
    case TypeRoot::kDecimal:
      return encode_decimal(format, type, STROM_TRY(expect_decimal(type, value)), to);
    default:
      break;
  }
  if (const size_t size = scalar_size(type)) {
    to.resize(size);
    STROM_TRY(store_scalar(to.data(), type, value));
    return FieldBytes::of(to);
  }
  to = STROM_TRY(encode_payload(format, type, value));
  if (format == RowFormat::kIndexed && (type.root == TypeRoot::kChar || type.root == TypeRoot::kBinary)) {
    if (to.size() > static_cast<size_t>(type.length)) return type_mismatch(type, value);
    to.resize(static_cast<size_t>(type.length));
  }
  return FieldBytes::of(to);
}

}  // namespace strom::format
