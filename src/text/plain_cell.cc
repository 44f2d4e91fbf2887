#include "text/plain_cell.h"

#include <charconv>

#include "base/display_text.h"
#include "base/endian.h"
#include "text/time_text.h"

namespace strom::text {

namespace {

using format::ColumnBlock;

bool is_ascii(std::string_view text) {
  const ByteView bytes = as_bytes(text);
  uint64_t all = 0;
  if (bytes.size() < sizeof(all)) {
    for (const uint8_t byte : bytes) all |= byte;
  } else {
    const size_t last = bytes.size() - sizeof(all);
    all = load_le<uint64_t>(&bytes[last]);
#pragma clang loop vectorize(disable) unroll(disable)  // Most cells are too short to gain.
    for (size_t at = 0; at < last; at += sizeof(all)) all |= load_le<uint64_t>(&bytes[at]);
  }
  return (all & 0x8080'8080'8080'8080) == 0;
}

const model::DataType& type_of_column(const ColumnBlock& block, size_t column) {
  return block.row_type().fields[column].type;
}

bool reject_cell(std::string_view, ColumnBlock&, size_t) { return false; }

bool parse_plain_text(std::string_view text, ColumnBlock& block, size_t column) {
  if (!is_ascii(text) && !is_utf8(text)) return false;
  block.set_text(column, text);
  return true;
}

bool parse_plain_bool(std::string_view text, ColumnBlock& block, size_t column) {
  const bool value = text == "true" || text == "True" || text == "1";
  if (!value && text != "false" && text != "False" && text != "0") return false;
  block.set(column, value);
  return true;
}

template <class T>
bool parse_plain_number(std::string_view text, ColumnBlock& block, size_t column) {
  T value{};
  const auto [stopped, error] = std::from_chars(text.begin(), text.end(), value);
  if (error != std::errc() || stopped != text.end()) return false;
  block.set(column, value);
  return true;
}

bool parse_plain_decimal(std::string_view text, ColumnBlock& block, size_t column) {
  const model::DataType& type = type_of_column(block, column);
  const Result<format::Decimal> value = format::parse_decimal(text, type.precision, type.scale);
  if (value.ok()) block.set(column, *value);
  return value.ok();
}

bool parse_plain_date(std::string_view text, ColumnBlock& block, size_t column) {
  const Result<int32_t> days = parse_date(text);
  if (days.ok()) block.set(column, *days);
  return days.ok();
}

// Times are stored in seconds, milliseconds, microseconds or nanoseconds.
bool is_exact_time(format::Timestamp time, int32_t precision) {
  if (precision > 3) return precision > 6 || time.nanos_of_milli % 1000 == 0;
  return time.nanos_of_milli == 0 && (precision > 0 || time.millis % 1000 == 0);
}

bool parse_plain_time(std::string_view text, ColumnBlock& block, size_t column) {
  // parse_time() would drop the digits after these.
  if (text.size() > std::string_view("13:45:07.123").size()) return false;
  const Result<int32_t> millis = parse_time(text);
  if (!millis.ok() || !is_exact_time({*millis}, type_of_column(block, column).precision)) return false;
  block.set(column, *millis);
  return true;
}

bool parse_plain_timestamp(std::string_view text, ColumnBlock& block, size_t column) {
  constexpr int64_t kLargestMillis = INT64_MAX / 1'000'000 - 1;  // Every precision holds these.
  const model::DataType& type = type_of_column(block, column);
  const Result<format::Timestamp> time = parse_timestamp(text, type.root == model::TypeRoot::kTimestampLtz);
  if (!time.ok() || std::abs(time->millis) > kLargestMillis || !is_exact_time(*time, type.precision))
    return false;
  block.set(column, *time);
  return true;
}

}  // namespace

PlainCellParser plain_cell_parser(const model::DataType& type, const CellRules& rules) {
  using enum model::TypeRoot;
  // A decimal comma changes what a point means, and a date format takes precedence over ISO 8601.
  const bool plain_dates = rules.date_format.empty();
  switch (type.root) {
    case kChar:
    case kString:
      return parse_plain_text;
    case kBoolean:
      return parse_plain_bool;
    case kTinyInt:
      return parse_plain_number<int8_t>;
    case kSmallInt:
      return parse_plain_number<int16_t>;
    case kInteger:
      return parse_plain_number<int32_t>;
    case kBigInt:
      return parse_plain_number<int64_t>;
    case kFloat:
      return rules.decimal_comma ? reject_cell : parse_plain_number<float>;
    case kDouble:
      return rules.decimal_comma ? reject_cell : parse_plain_number<double>;
    case kDecimal:
      return rules.decimal_comma ? reject_cell : parse_plain_decimal;
    case kDate:
      return plain_dates ? parse_plain_date : reject_cell;
    case kTime:
      return parse_plain_time;
    case kTimestamp:
    case kTimestampLtz:
      return plain_dates ? parse_plain_timestamp : reject_cell;
    default:
      return reject_cell;
  }
}

}  // namespace strom::text
