#include "sql/write/assigned_values.h"

#include <vector>

#include <arrow/array.h>
#include <arrow/type.h>
#include <fmt/ranges.h>

namespace strom::sql {

namespace {

// `ticks` counts units of 10^-digits seconds.
std::string clock_text(int64_t ticks, int digits) {
  uint64_t per_second = 1;
  for (int i = 0; i < digits; ++i) per_second *= 10;
  const uint64_t size = ticks < 0 ? -static_cast<uint64_t>(ticks) : static_cast<uint64_t>(ticks);
  const uint64_t seconds = size / per_second;
  std::string text = fmt::format("{}{:02}:{:02}:{:02}", ticks < 0 ? "-" : "", seconds / 3600,
                                 seconds / 60 % 60, seconds % 60);
  if (size % per_second == 0) return text;
  text += fmt::format(".{:0{}}", size % per_second, digits);
  return text.substr(0, text.find_last_not_of('0') + 1);
}

}  // namespace

std::string round_digits(std::string_view digits, int32_t scale) {
  const size_t point = digits.find('.');
  if (point == std::string_view::npos || digits.size() <= point + 1 + static_cast<size_t>(scale))
    return std::string(digits);
  const size_t kept = point + 1 + static_cast<size_t>(scale);
  std::string rounded(digits.substr(0, scale == 0 ? point : kept));
  if (digits[kept] < '5') return rounded;
  const size_t first = rounded.starts_with('-') ? 1 : 0;
  for (size_t at = rounded.size(); at-- > first;) {
    if (rounded[at] == '.') continue;
    if (rounded[at] != '9') {
      ++rounded[at];
      return rounded;
    }
    rounded[at] = '0';
  }
  return rounded.insert(first, "1");
}

bool is_interval_type(const arrow::DataType& type) {
  return type.id() == arrow::Type::DURATION || type.id() == arrow::Type::INTERVAL_MONTH_DAY_NANO;
}

std::string interval_text(const arrow::Array& array, int64_t row) {
  if (array.type_id() == arrow::Type::DURATION) {
    const auto unit = static_cast<const arrow::DurationType&>(*array.type()).unit();
    return clock_text(static_cast<const arrow::DurationArray&>(array).Value(row), 3 * static_cast<int>(unit));
  }
  const auto value = static_cast<const arrow::MonthDayNanoIntervalArray&>(array).Value(row);
  std::vector<std::string> parts;
  for (const auto& [count, unit] : {std::pair(value.months / 12, "year"),
                                    std::pair(value.months % 12, "month"), std::pair(value.days, "day")}) {
    if (count != 0)
      parts.push_back(fmt::format("{} {}{}", count, unit, count == 1 || count == -1 ? "" : "s"));
  }
  if (value.nanoseconds != 0 || parts.empty()) parts.push_back(clock_text(value.nanoseconds, 9));
  return fmt::to_string(fmt::join(parts, " "));
}

}  // namespace strom::sql
