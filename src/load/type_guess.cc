#include "load/type_guess.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "model/number_types.h"

namespace strom::load {

using model::DataType;

namespace {

// Whether a number with one point has the shape of 1.500 or -123.456.
bool point_may_group(std::string_view number) {
  if (number.starts_with('-')) number.remove_prefix(1);
  const size_t point = number.find('.');
  return point >= 1 && point <= 3 && number.size() == point + 4 && number[0] != '0' &&
         number.find_first_not_of("0123456789.") == std::string_view::npos;
}

// Removes the leading digits of `text` and returns them.
std::string_view take_digits(std::string_view& text) {
  const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

// Returns the number of digits after the point, or 0 unless they end the text.
size_t fraction_size(std::string_view number) {
  const size_t point = number.find_last_not_of("0123456789");
  return point != std::string_view::npos && number[point] == '.' ? number.size() - point - 1 : 0;
}

}  // namespace

void TypeGuess::note_fraction(std::string_view text) {
  const size_t size = fraction_size(text);
  if (size == 0) return;
  shortest_fraction_ = std::min(shortest_fraction_, size);
  if (text.ends_with('0') && size > fraction_size(padded_fraction_)) padded_fraction_ = text;
}

std::string TypeGuess::padded_fraction() const {
  const bool is_lost = fraction_size(padded_fraction_) > shortest_fraction_;
  return is_lost && type().root != model::TypeRoot::kString ? padded_fraction_ : "";
}

bool TypeGuess::add_unread_number(std::string_view text) {
  const auto reads_with = [&](const text::CellRules& other) {
    const Result<std::string> number = text::normalize_number(text, other);
    return number.ok() && text::plain_digits(*number).has_value();
  };
  const bool with_point = reads_with({.thousands_comma = true});
  if (!with_point && !reads_with({.decimal_comma = true})) return false;
  has_decimal_comma_ = has_decimal_comma_ || !with_point;
  if (unread_number_.empty()) unread_number_ = text;
  kinds_ |= kUnreadNumber;
  return true;
}

// Recognizes 12/25/2024, 25-12-2024 and 1/2/24, with or without a time.
bool TypeGuess::add_unread_date(std::string_view text) {
  std::string_view rest = text;
  const std::string_view first = take_digits(rest);
  if (first.empty() || first.size() > 2 || (!rest.starts_with('/') && !rest.starts_with('-'))) return false;
  const char mark = rest[0];
  rest.remove_prefix(1);
  const std::string_view second = take_digits(rest);
  if (second.empty() || second.size() > 2 || !rest.starts_with(mark)) return false;
  rest.remove_prefix(1);
  const size_t year_digits = take_digits(rest).size();
  if (year_digits != 4 && (year_digits != 2 || mark != '/')) return false;
  if (!rest.empty() && !rest.contains(':')) return false;
  const auto is_day = [](std::string_view digits) { return digits.size() == 2 && digits > "12"; };
  if (unread_date_.empty()) unread_date_ = text;
  if (date_format_.empty() && is_day(first) != is_day(second)) {
    unread_date_ = text;
    date_format_ = fmt::format("%{1}{0}%{2}{0}%{3}", mark, is_day(first) ? 'd' : 'm',
                               is_day(first) ? 'm' : 'd', year_digits == 4 ? 'Y' : 'y');
  }
  kinds_ |= kUnreadDate;
  return true;
}

bool TypeGuess::add_number(std::string_view text, const text::CellRules& rules) {
  // Postal codes and phone numbers would lose their first characters.
  if (text.starts_with('+') || (text.size() > 1 && text[0] == '0' && text[1] >= '0' && text[1] <= '9'))
    return false;
  if (text.contains(' ')) return false;
  const Result<std::string> number = text::normalize_number(text, rules);
  if (!number.ok()) return add_unread_number(text);
  // Programs write an exponent with a sign or after a point; 12E3 is a code.
  if (!rules.typed && text.find_first_of("eE") != std::string_view::npos &&
      text.find_first_of(".,+-") == std::string_view::npos)
    return false;
  const char* end = number->data() + number->size();
  double value = 0;
  const auto parsed = std::from_chars(number->data(), end, value);
  if (parsed.ptr != end || parsed.ec != std::errc()) return false;
  if (!has_decimal_point_ && text.contains('.')) {
    has_decimal_point_ = !point_may_group(text);
    if (grouping_point_.empty()) grouping_point_ = text;
  }
  if (!rules.typed && !rules.decimal_comma) note_fraction(text);
  kinds_ |= parse_integer(*number) ? kInteger : kNumber;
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
  if (text.empty()) return;
  if ((kinds_ & kOther) != 0) return count_only(text, rules, false);
  if (text == "true" || text == "false" || text == "True" || text == "False" || text == "TRUE" ||
      text == "FALSE") {
    kinds_ |= kBoolean;
    ++typed_values_;
  } else if ((!rules.date_format.empty() && add_time(text, rules)) || add_number(text, rules)) {
    ++typed_values_;
  } else {
    add_string(text, rules);
  }
}

void TypeGuess::add_string(std::string_view text, const text::CellRules& rules) {
  if ((kinds_ & kOther) != 0) return count_only(text, rules, true);
  if ((rules.date_format.empty() && add_unread_date(text)) || add_time(text, rules)) {
    ++typed_values_;
  } else if (text::is_common_null_text(text)) {
    null_text_ = text;
  } else {
    add_other(text);
  }
}

void TypeGuess::add_other(std::string_view text) {
  kinds_ |= kOther;
  ++other_values_;
  first_other_ = excerpt(text);
}

void TypeGuess::count_only(std::string_view text, const text::CellRules& rules, bool is_string) {
  if (is_clearly_text()) return;
  TypeGuess alone;
  if (is_string) {
    alone.add_string(text, rules);
  } else {
    alone.add_text(text, rules);
  }
  merge(alone);
}

void TypeGuess::merge(const TypeGuess& other) {
  typed_values_ += other.typed_values_;
  other_values_ += other.other_values_;
  if ((kinds_ & kOther) != 0) return;
  first_other_ = other.first_other_;
  kinds_ |= other.kinds_;
  whole_digits_ = std::max(whole_digits_, other.whole_digits_);
  fraction_digits_ = std::max(fraction_digits_, other.fraction_digits_);
  exact_as_double_ = exact_as_double_ && other.exact_as_double_;
  finite_ = finite_ && other.finite_;
  has_decimal_comma_ = has_decimal_comma_ || other.has_decimal_comma_;
  has_decimal_point_ = has_decimal_point_ || other.has_decimal_point_;
  precision_ = std::max(precision_, other.precision_);
  largest_precision_ = std::min(largest_precision_, other.largest_precision_);
  if (!other.null_text_.empty()) null_text_ = other.null_text_;
  if (grouping_point_.empty()) grouping_point_ = other.grouping_point_;
  shortest_fraction_ = std::min(shortest_fraction_, other.shortest_fraction_);
  note_fraction(other.padded_fraction_);
  if (unread_number_.empty()) unread_number_ = other.unread_number_;
  if (unread_date_.empty() || (date_format_.empty() && !other.date_format_.empty())) {
    unread_date_ = other.unread_date_;
    date_format_ = other.date_format_;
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

std::optional<DataType> TypeGuess::exact_type() const {
  const size_t digits = whole_digits_ + fraction_digits_;
  if (!model::is_number(type().root) || !finite_ || digits > format::kMaxDecimalPrecision)
    return std::nullopt;
  return DataType::decimal(static_cast<int32_t>(digits), static_cast<int32_t>(fraction_digits_));
}

std::string TypeGuess::ambiguous_point() const {
  return has_decimal_point_ || type().root == model::TypeRoot::kString ? "" : grouping_point_;
}

void TypeGuess::explain_string(std::string_view column, std::vector<std::string>& warnings) const {
  const auto warn = [&](std::string_view value, std::string_view advice) {
    warnings.push_back(fmt::format("column {} is a STRING because it has '{}'; {}", excerpt(column),
                                   excerpt(value), advice));
  };
  // Postal codes and phone numbers are strings on purpose.
  const bool is_code = (first_other_.starts_with('0') || first_other_.starts_with('+')) &&
                       first_other_.find_first_not_of("0123456789", 1) == std::string::npos;
  if (other_values_ > 0 && other_values_ < typed_values_ && !is_code) {
    warn(first_other_,
         "most of its values have another type: use --null if that text means null, or --column and "
         "--skip-bad-rows to leave out such rows");
  }
  if (has_unread_number()) {
    warn(unread_number_,
         "use --decimal-comma if numbers are written as 1.234,5, or --thousands-comma if as 1,234.5");
  }
  if ((kinds_ & kUnreadDate) != 0 && (kinds_ & kOther) == 0) {
    warn(unread_date_,
         date_format_.empty()
             ? std::string("to read dates, give their order with --date-format, such as %d/%m/%Y or %m/%d/%Y")
             : fmt::format("use --date-format {} to read dates", date_format_));
  }
  if (!null_text_.empty() && type_without_null_text().root != model::TypeRoot::kString)
    warn(null_text_, fmt::format("use --null '{}' if that means null", null_text_));
}

}  // namespace strom::load
