#include "cli/load/type_guess.h"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace strom::app {

using model::DataType;

bool TypeGuess::add_number(std::string_view text, const text::CellRules& rules) {
  // Postal codes and phone numbers would lose their first characters.
  if (text.starts_with('+') || (text.size() > 1 && text[0] == '0' && text[1] >= '0' && text[1] <= '9'))
    return false;
  if (text.contains(' ')) return false;
  const Result<std::string> number = text::normalize_number(text, rules);
  has_comma_ = has_comma_ || !number.ok();
  if (!number.ok()) return false;
  // Programs write an exponent with a sign or after a point; 12E3 is a code.
  if (!rules.typed && text.find_first_of("eE") != std::string_view::npos &&
      text.find_first_of(".,+-") == std::string_view::npos)
    return false;
  const char* end = number->data() + number->size();
  double value = 0;
  const auto parsed = std::from_chars(number->data(), end, value);
  if (parsed.ptr != end || parsed.ec != std::errc()) return false;
  int64_t integer = 0;
  const auto as_integer = std::from_chars(number->data(), end, integer);
  kinds_ |= as_integer.ptr == end && as_integer.ec == std::errc() ? kInteger : kNumber;
  const std::optional<std::string> digits = text::plain_digits(*number);
  finite_ = finite_ && digits.has_value();
  if (!digits) return !std::isfinite(value);
  const size_t point = std::min(digits->find('.'), digits->size());
  whole_digits_ = std::max(whole_digits_, point - (digits->starts_with('-') ? 1 : 0));
  fraction_digits_ = std::max(fraction_digits_, digits->size() - std::min(point + 1, digits->size()));
  constexpr size_t kAlwaysExactDigits = 15;
  if (digits->size() > kAlwaysExactDigits && text::plain_digits(fmt::format("{}", value)) != digits)
    exact_as_double_ = false;
  return true;
}

bool TypeGuess::add_time(std::string_view text, const text::CellRules& rules) {
  bool rounded = false;
  const auto parse_as = [&](const DataType& type) {
    return text::parse_time_cell(text, type, rules, rounded);
  };
  if (!rules.epoch_unit.empty() && text::plain_digits(text)) return false;
  auto time = parse_as(DataType::timestamp(9));
  Kind kind = text.contains(':') || !parse_as(DataType::date()).ok() ? kLocal : kDate;
  if (!time.ok()) {
    time = parse_as(DataType::timestamp_ltz(9));
    kind = kInstant;
  }
  if (time.ok()) {
    const int32_t nanos = time->get<format::Timestamp>().nanos_of_milli;
    precision_ = std::max(precision_, nanos == 0 ? 3 : nanos % 1000 == 0 ? 6 : 9);
    constexpr int64_t kLargestMillisOfNanos = INT64_MAX / 1'000'000 - 1;
    if (std::abs(time->get<format::Timestamp>().millis) > kLargestMillisOfNanos) largest_precision_ = 6;
  } else if (std::ranges::count(text, ':') == 2 && parse_as(DataType::time(3)).ok() && !rounded) {
    kind = kTime;
  } else {
    return false;
  }
  kinds_ |= kind;
  return true;
}

void TypeGuess::add_text(std::string_view text, const text::CellRules& rules) {
  text = text::trim_spaces(text);
  if ((kinds_ & kOther) != 0 || text.empty()) return;
  if (text == "true" || text == "false" || text == "True" || text == "False" || text == "TRUE" ||
      text == "FALSE") {
    kinds_ |= kBoolean;
  } else if ((!rules.date_format.empty() && add_time(text, rules)) || add_number(text, rules)) {
    return;
  } else {
    add_string(text, rules);
  }
}

void TypeGuess::add_string(std::string_view text, const text::CellRules& rules) {
  if ((kinds_ & kOther) != 0 || add_time(text, rules)) return;
  if (text::is_common_null_text(text)) {
    null_text_ = text;
  } else {
    add_other();
  }
}

DataType TypeGuess::type_without_null_text() const {
  const auto only = [&](int kinds) { return kinds_ != 0 && (kinds_ & ~kinds) == 0; };
  if (only(kBoolean)) return DataType::boolean();
  if (only(kInteger)) return DataType::big_int();
  if (only(kInteger | kNumber)) {
    const size_t digits = whole_digits_ + fraction_digits_;
    if (exact_as_double_) return DataType::float64();
    if (!finite_) return DataType::string();
    if (digits > format::kMaxDecimalPrecision)
      return fraction_digits_ > 0 ? DataType::float64() : DataType::string();
    return DataType::decimal(format::kMaxDecimalPrecision, static_cast<int32_t>(fraction_digits_));
  }
  if (only(kDate)) return DataType::date();
  if (only(kTime)) return DataType::time(3);
  if (only(kDate | kLocal)) return DataType::timestamp(std::clamp(precision_, 6, largest_precision_));
  if (only(kInstant)) return DataType::timestamp_ltz(std::clamp(precision_, 6, largest_precision_));
  return DataType::string();
}

DataType TypeGuess::type() const {
  return null_text_.empty() ? type_without_null_text() : DataType::string();
}

std::string TypeGuess::null_text_in_the_way() const {
  return type_without_null_text().root == model::TypeRoot::kString ? "" : null_text_;
}

}  // namespace strom::app
