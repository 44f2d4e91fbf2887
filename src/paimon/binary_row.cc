#include "paimon/binary_row.h"

#include <algorithm>
#include <cmath>

#include "base/endian.h"
#include "format/row/row_codec.h"

namespace strom::paimon {
namespace {

constexpr size_t kArityBytes = 4;

Result<size_t> arity_of(ByteView bytes) {
  if (bytes.size() < kArityBytes) return Error{ErrorCode::kCorruptRecord, "a row in a manifest is truncated"};
  return size_t{load_be<uint32_t>(bytes.data())};
}

template <class Float>
bool float_key_less(Float a, Float b) {
  if (std::isnan(a) || std::isnan(b)) return !std::isnan(a);
  return a < b || (a == b && std::signbit(a) && !std::signbit(b));
}

bool key_value_less(const format::Value& a, const format::Value& b) {
  if (a.is_null() || b.is_null()) return !b.is_null();
  if (a.is<float>()) return float_key_less(a.get<float>(), b.get<float>());
  if (a.is<double>()) return float_key_less(a.get<double>(), b.get<double>());
  return compare_values(a, b) < 0;
}

}  // namespace

Result<Buffer> encode_binary_row(const model::DataType& row_type, const Values& values) {
  Buffer bytes(kArityBytes);
  store_be(bytes.data(), static_cast<uint32_t>(values.size()));
  const Buffer row = STROM_TRY(format::encode_row(format::RowFormat::kAligned, row_type, {values}));
  append(bytes, row);
  return bytes;
}

Result<Values> decode_binary_row(const model::DataType& row_type, ByteView bytes) {
  const size_t arity = STROM_TRY(arity_of(bytes));
  if (arity != row_type.fields.size()) {
    return make_error(ErrorCode::kCorruptRecord, "a row in a manifest has {} fields; expected {}", arity,
                      row_type.fields.size());
  }
  if (arity == 0) return Values();
  return STROM_TRY(format::decode_row(format::RowFormat::kAligned, row_type, bytes.subspan(kArityBytes)))
      .fields;
}

Result<format::Value> decode_binary_field(const model::DataType& type, size_t index, ByteView bytes) {
  const size_t arity = STROM_TRY(arity_of(bytes));
  if (index >= arity)
    return make_error(ErrorCode::kCorruptRecord, "a row in a manifest has no field {}", index);
  return format::decode_aligned_field(type, arity, index, bytes.subspan(kArityBytes));
}

Buffer empty_binary_row() { return Buffer(kArityBytes + 8); }

std::partial_ordering compare_values(const format::Value& a, const format::Value& b) {
  return a.data().index() == b.data().index() ? format::sql_order(a, b) : std::partial_ordering::unordered;
}

bool key_less(const Values& a, const Values& b) {
  return std::ranges::lexicographical_compare(a, b, key_value_less);
}

}  // namespace strom::paimon
