// column_value() of values.h.
#include "base/parse_integer.h"
#include "pgwire/calendar.h"
#include "pgwire/numbers.h"
#include "pgwire/values.h"

namespace strom::pgwire {

namespace {

template <class T>
std::optional<format::Value> exact_integer(std::string_view digits) {
  const std::optional<T> number = parse_integer<T>(digits);
  return number ? std::optional<format::Value>(format::Value(*number)) : std::nullopt;
}

std::optional<format::Value> exact_number(std::string_view digits, const model::DataType& column) {
  using enum model::TypeRoot;
  if (column.root == kBigInt) return exact_integer<int64_t>(digits);
  if (column.root == kInteger) return exact_integer<int32_t>(digits);
  if (column.root == kSmallInt) return exact_integer<int16_t>(digits);
  if (column.root == kTinyInt) return exact_integer<int8_t>(digits);
  if (column.root != kDecimal) return std::nullopt;
  const Result<format::Decimal> decimal = format::parse_decimal(digits, column.precision, column.scale);
  return decimal.ok() ? std::optional<format::Value>(format::Value(*decimal)) : std::nullopt;
}

bool has_precision(int64_t micros, int32_t digits) {
  for (; digits < 6; ++digits, micros /= 10) {
    if (micros % 10 != 0) return false;
  }
  return true;
}

}  // namespace

std::optional<format::Value> column_value(const format::Value& value, Oid type,
                                          const model::DataType& column) {
  if (type == oid::kInt2 || type == oid::kInt4 || type == oid::kInt8)
    return exact_number(fmt::format_int(value.get<int64_t>()).c_str(), column);
  if (type == oid::kNumeric) return exact_number(without_trailing_zeros(value.get<std::string>()), column);
  if ((type == oid::kVarchar || type == oid::kName ? oid::kText : type) != type_of(column).oid)
    return std::nullopt;
  if (type == oid::kTime) {
    const int64_t micros = value.get<int64_t>();
    if (micros >= kDayMicros || !has_precision(micros, std::min(column.precision, 3))) return std::nullopt;
    return format::Value(static_cast<int32_t>(micros / 1000));
  }
  if (type == oid::kTimestamp || type == oid::kTimestamptz) {
    const int64_t micros = value.get<int64_t>();
    if (column.precision > 6 || std::abs(micros) == kInfiniteTime || !has_precision(micros, column.precision))
      return std::nullopt;
    return format::Value(format::Timestamp{floor_divide(micros, 1000),
                                           static_cast<int32_t>(floor_modulo(micros, 1000) * 1000)});
  }
  if (column.root == model::TypeRoot::kBinary && std::ssize(value.get<Buffer>()) != column.length)
    return std::nullopt;
  if (type == oid::kFloat4 || type == oid::kFloat8 || column.is_nested()) return std::nullopt;
  return value;
}

}  // namespace strom::pgwire
