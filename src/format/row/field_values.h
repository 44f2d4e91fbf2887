// The values of fields that RowLayout cut out of a row: typed and without an allocation where that is worth
// it, as a Value for the rest. Fields are not null. Any thread. Format:
// docs/formats/row-{compacted,indexed}.md.
#pragma once

#include <algorithm>

#include "base/endian.h"
#include "base/result.h"
#include "format/row/row_layout.h"
#include "format/row/value.h"

namespace strom::format {

namespace internal {
// Bytes of the varint at `at`; 0 when it crosses `end` or has more than `bits` bits.
inline size_t varint_size(const uint8_t* at, const uint8_t* end, size_t bits) {
  const size_t longest = (bits + 6) / 7;
  const size_t available = std::min(longest, static_cast<size_t>(end - at));
  for (size_t i = 0; i < available; ++i) {
    if ((at[i] & 0x80) != 0) continue;
    const bool fits = i + 1 < longest || at[i] >> (bits - 7 * i) == 0;
    return fits ? i + 1 : 0;
  }
  return 0;
}

// The varint at `at`, which is known to be whole; moves behind it.
inline uint64_t varint_at(const uint8_t*& at) {
  uint64_t value = 0;
  for (int shift = 0;; shift += 7) {
    const uint8_t byte = *at++;
    value |= static_cast<uint64_t>(byte & 0x7f) << shift;
    if ((byte & 0x80) == 0) return value;
  }
}
}  // namespace internal

// INTEGER, DATE and TIME.
inline int32_t int32_value(RowFormat format, FieldBytes field) {
  if (format == RowFormat::kIndexed) return load_le<int32_t>(field.data);
  return static_cast<int32_t>(internal::varint_at(field.data));
}
// BIGINT, and what else is an int64 in a row: small decimals, the milliseconds of a timestamp.
inline int64_t int64_value(RowFormat format, FieldBytes field) {
  if (format == RowFormat::kIndexed) return load_le<int64_t>(field.data);
  return static_cast<int64_t>(internal::varint_at(field.data));
}

// kCorruptRecord when the nanoseconds are out of range.
Result<Timestamp> timestamp_value(RowFormat format, const model::DataType& type, FieldBytes field);
// The unscaled number; kCorruptRecord when it has more than 128 bits.
Result<Int128> decimal_value(RowFormat format, const model::DataType& type, FieldBytes field);
// CHAR and STRING; the zeros that pad a CHAR in INDEXED rows are left out.
ByteView text_value(RowFormat format, const model::DataType& type, FieldBytes field);

// Any type. kCorruptRecord when the bytes are no value of it.
Result<Value> field_value(RowFormat format, const model::DataType& type, FieldBytes field);

// The reverse of each. The field is in `to`, whose contents are replaced.
FieldBytes encode_int32(RowFormat format, int32_t value, Buffer& to);
FieldBytes encode_int64(RowFormat format, int64_t value, Buffer& to);
FieldBytes encode_timestamp(RowFormat format, const model::DataType& type, Timestamp value, Buffer& to);
FieldBytes encode_decimal(RowFormat format, const model::DataType& type, Int128 unscaled, Buffer& to);
// kCorruptRecord when `value` is null or not of the type.
Result<FieldBytes> encode_field(RowFormat format, const model::DataType& type, const Value& value,
                                Buffer& to);

}  // namespace strom::format
