#include "text/value_text.h"

#include <charconv>
#include <cmath>

#include <fmt/format.h>

#include "text/json_value.h"
#include "text/time_text.h"

namespace strom::text {

using format::Value;
using model::DataType;
using model::TypeRoot;

namespace {

Error expected(const DataType& type, std::string_view text) {
  return make_error(ErrorCode::kCorruptRecord, "expected {}, found '{}'", type, text);
}

template <class T>
Result<Value> parse_number(std::string_view text, const DataType& type) {
  T value{};
  const char* end = text.data() + text.size();
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  const auto [stopped, error] = std::from_chars(text.data(), end, value);
  if (error == std::errc::result_out_of_range) {
    return make_error(ErrorCode::kCorruptRecord, "{} is out of range for {}", text, type);
  }
  if (error != std::errc() || stopped != end) return expected(type, text);
  return Value(value);
}

Result<Value> parse_bool(std::string_view text, const DataType& type) {
  if (text == "true" || text == "TRUE" || text == "True" || text == "1") return Value(true);
  if (text == "false" || text == "FALSE" || text == "False" || text == "0") return Value(false);
  return expected(type, text);
}

Result<Value> parse_bytes(std::string_view text, const DataType& type) {
  Buffer bytes = from_hex(text);
  if (bytes.empty() && !text.empty()) {
    return make_error(ErrorCode::kCorruptRecord, "expected {} as pairs of hex digits, found '{}'", type,
                      text);
  }
  return Value(std::move(bytes));
}

template <class T>
std::string number_text(T value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value > 0 ? "Infinity" : "-Infinity";
  return fmt::format("{}", value);
}

}  // namespace

std::string value_text(const Value& value, const DataType& type) {
  switch (type.root) {
    case TypeRoot::kBoolean:
      return value.get<bool>() ? "true" : "false";
    case TypeRoot::kTinyInt:
      return std::to_string(value.get<int8_t>());
    case TypeRoot::kSmallInt:
      return std::to_string(value.get<int16_t>());
    case TypeRoot::kInteger:
      return std::to_string(value.get<int32_t>());
    case TypeRoot::kBigInt:
      return std::to_string(value.get<int64_t>());
    case TypeRoot::kFloat:
      return number_text(value.get<float>());
    case TypeRoot::kDouble:
      return number_text(value.get<double>());
    case TypeRoot::kChar:
    case TypeRoot::kString:
      return value.get<std::string>();
    case TypeRoot::kBinary:
    case TypeRoot::kBytes:
      return to_hex(value.get<Buffer>());
    case TypeRoot::kDecimal:
      return format::to_text(value.get<format::Decimal>());
    case TypeRoot::kDate:
      return date_text(value.get<int32_t>());
    case TypeRoot::kTime:
      return time_text(value.get<int32_t>());
    case TypeRoot::kTimestamp:
      return timestamp_text(value.get<format::Timestamp>());
    case TypeRoot::kTimestampLtz:
      return timestamp_text(value.get<format::Timestamp>(), "Z");
    case TypeRoot::kArray:
    case TypeRoot::kMap:
    case TypeRoot::kRow:
      return json_text(value, type);
  }
  return {};
}

Result<Value> parse_value(std::string_view text, const DataType& type) {
  switch (type.root) {
    case TypeRoot::kBoolean:
      return parse_bool(text, type);
    case TypeRoot::kTinyInt:
      return parse_number<int8_t>(text, type);
    case TypeRoot::kSmallInt:
      return parse_number<int16_t>(text, type);
    case TypeRoot::kInteger:
      return parse_number<int32_t>(text, type);
    case TypeRoot::kBigInt:
      return parse_number<int64_t>(text, type);
    case TypeRoot::kFloat:
      return parse_number<float>(text, type);
    case TypeRoot::kDouble:
      return parse_number<double>(text, type);
    case TypeRoot::kChar:
    case TypeRoot::kString:
      return Value(std::string(text));
    case TypeRoot::kBinary:
    case TypeRoot::kBytes:
      return parse_bytes(text, type);
    case TypeRoot::kDecimal:
      return Value(STROM_TRY(format::parse_decimal(text, type.precision, type.scale)));
    case TypeRoot::kDate:
      return Value(STROM_TRY(parse_date(text)));
    case TypeRoot::kTime:
      return Value(STROM_TRY(parse_time(text)));
    case TypeRoot::kTimestamp:
    case TypeRoot::kTimestampLtz:
      return Value(STROM_TRY(parse_timestamp(text, type.root == TypeRoot::kTimestampLtz)));
    case TypeRoot::kArray:
    case TypeRoot::kMap:
    case TypeRoot::kRow:
      return parse_json_text(text, type);
  }
  return expected(type, text);
}

}  // namespace strom::text
