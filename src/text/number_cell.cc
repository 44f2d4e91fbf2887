// The numbers of cell_text.h.
#include <algorithm>
#include <tuple>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "model/number_types.h"
#include "text/cell_text.h"
#include "text/json_value.h"
#include "text/value_text.h"

namespace strom::text {

namespace {

constexpr int kLargestExponent = 400;
// Spreadsheets show longer integers in scientific notation, and save them that way, rounded.
constexpr size_t kSpreadsheetDigits = 11;

bool all_digits(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

void replace_all(std::string& text, std::string_view from, char to) {
  std::string replaced;
  size_t done = 0;
  for (size_t at = text.find(from); at != std::string::npos;
       done = at + from.size(), at = text.find(from, done)) {
    replaced.append(text, done, at - done) += to;
  }
  if (done > 0) text = replaced.append(text, done);
}

// Whether the digits are in groups of three, as in -12,345,678.
bool is_grouped(std::string_view whole, char separator) {
  if (whole.starts_with('-') || whole.starts_with('+')) whole.remove_prefix(1);
  const size_t first = whole.find(separator);
  if (first == 0 || first > 3 || whole[0] == '0' || !all_digits(whole.substr(0, first))) return false;
  for (size_t at = first; at < whole.size(); at += 4) {
    if (whole[at] != separator || at + 4 > whole.size() || !all_digits(whole.substr(at + 1, 3))) return false;
  }
  return true;
}

}  // namespace

Result<std::string> normalize_number(std::string_view text, const CellRules& rules) {
  std::string number(text);
  replace_all(number, "\xe2\x88\x92", '-');
  for (const std::string_view space : {"\xc2\xa0", "\xe2\x80\xaf", "'", "\xe2\x80\x99"})
    replace_all(number, space, ' ');
  const size_t point = number.find(rules.decimal_comma ? ',' : '.');
  std::string whole = number.substr(0, point);
  const bool has_point = point != std::string::npos;
  const char other = rules.decimal_comma ? '.' : ',';
  const bool certain =
      rules.decimal_comma || rules.thousands_comma || has_point || std::ranges::count(whole, other) > 1;
  if (is_grouped(whole, ' ')) std::erase(whole, ' ');
  if (certain && is_grouped(whole, other)) std::erase(whole, other);
  number = has_point ? whole + "." + number.substr(point + 1) : whole;
  if (rules.decimal_comma && whole.contains('.'))
    return Error{ErrorCode::kCorruptRecord, "--decimal-comma is set"};
  if (!number.contains(',') || number.find_first_not_of("0123456789+-.,eE ") != std::string::npos)
    return number;
  return Error{ErrorCode::kCorruptRecord,
               is_grouped(number, ',')
                   ? "use --decimal-comma or --thousands-comma to say what the comma means"
                   : "use --decimal-comma if the comma is the decimal mark"};
}

std::optional<std::string> plain_digits(std::string_view number) {
  const bool negative = number.starts_with('-');
  if (negative || number.starts_with('+')) number.remove_prefix(1);
  int exponent = 0;
  if (const size_t mark = number.find_first_of("eE"); mark != std::string_view::npos) {
    const std::string_view power = number.substr(mark + (number.substr(mark + 1).starts_with('+') ? 2 : 1));
    const auto parsed = parse_integer<int>(power, -kLargestExponent, kLargestExponent);
    if (!parsed) return std::nullopt;
    exponent = *parsed;
    number = number.substr(0, mark);
  }
  const size_t point = std::min(number.find('.'), number.size());
  std::string digits(number);
  digits.erase(point, 1);
  if (digits.empty() || !all_digits(digits)) return std::nullopt;
  const std::string zeros(static_cast<size_t>(std::abs(exponent)), '0');
  digits = exponent < 0 ? "0" + zeros + digits : "0" + digits + zeros;
  const size_t split = 1 + point + static_cast<size_t>(std::max(exponent, 0));
  const size_t first = std::min(digits.find_first_not_of('0'), split - 1);
  std::string fraction = digits.substr(split);
  fraction.erase(fraction.find_last_not_of('0') + 1);
  return (negative ? "-" : "") + digits.substr(first, split - first) +
         (fraction.empty() ? "" : "." + fraction);
}

bool has_leading_zero(std::string_view text) {
  if (text.empty() || (text[0] >= '1' && text[0] <= '9')) return false;
  text = trim_spaces(text);
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  return text.size() > 1 && text[0] == '0' && all_digits(text.substr(1, 1)) &&
         text.find_first_not_of("0123456789.,eE+-") == std::string_view::npos;
}

void for_each_lost_zero(std::string_view text, const model::DataType& type,
                        const std::function<void(std::string_view, const model::DataType&)>& visit) {
  if (model::is_number(type.root) && has_leading_zero(text)) visit(text, type);
  if (!type.is_nested() || !text.contains('0') || !text.contains('"')) return;
  const Result<Json> json = parse_json(text, type);
  if (!json.ok()) return;
  std::ignore = value_from(*json, type, [&](std::string_view leaf, const model::DataType& of, bool) {
    for_each_lost_zero(leaf, of, visit);
    return Result<format::Value>(format::Value(std::string(leaf)));
  });
}

std::string_view doubt_about_integer(std::string_view text, const CellRules& rules) {
  if (rules.typed) return "";
  text = trim_spaces(text);
  if (!rules.decimal_comma && !rules.thousands_comma && is_grouped(text, '.'))
    return "use --decimal-comma if the point separates thousands, else --thousands-comma";
  if (text.find_first_of("eE") == std::string_view::npos) return "";
  const Result<std::string> number = normalize_number(text, rules);
  const std::optional<std::string> digits = number.ok() ? plain_digits(*number) : std::nullopt;
  if (!digits || std::min(digits->find('.'), digits->size()) <= kSpreadsheetDigits) return "";
  return "scientific notation has probably lost digits, so export the column in full";
}

Result<format::Value> parse_number_cell(std::string_view text, const model::DataType& type,
                                        const CellRules& rules) {
  if (!rules.decimal_comma) {
    if (auto value = parse_value(text, type); value.ok()) return value;
  }
  const Result<std::string> number = normalize_number(text, rules);
  if (!number.ok()) return unexpected_cell(text, type, number.error().message);
  const std::optional<std::string> digits = plain_digits(*number);
  const bool floating = type.root == model::TypeRoot::kFloat || type.root == model::TypeRoot::kDouble;
  auto value = parse_value(floating || !digits ? *number : *digits, type);
  if (!digits) return value.ok() ? value : unexpected_cell(text, type);
  const bool integer = !floating && type.root != model::TypeRoot::kDecimal;
  if (const std::string_view doubt = integer ? doubt_about_integer(text, rules) : ""; !doubt.empty())
    return unexpected_cell(text, type, doubt);
  if (value.ok()) return value;
  const size_t point = digits->find('.');
  if (!floating && point != std::string::npos &&
      digits->size() - point - 1 > static_cast<size_t>(type.scale)) {
    return unexpected_cell(text, type, "it has too many digits after the point");
  }
  return make_error(ErrorCode::kCorruptRecord, "{} is out of range for {}", excerpt(text), type);
}

}  // namespace strom::text
