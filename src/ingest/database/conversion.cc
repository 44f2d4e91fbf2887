#include "ingest/database/conversion.h"

#include <charconv>

#include "base/display_text.h"
#include "base/strings.h"
#include "ingest/target.h"
#include "model/schema_mapping.h"
#include "text/value_text.h"

namespace strom::ingest::database {

using model::DataType;
using model::TypeRoot;

namespace {

bool is_floating(const DataType& type) {
  return type.root == TypeRoot::kFloat || type.root == TypeRoot::kDouble;
}

bool is_numeric(const DataType& type) { return integer_digits(type) || is_floating(type); }

bool is_finer_time(const DataType& from, const DataType& to) {
  // The lakes store at most microseconds, and TIME has only milliseconds.
  const bool instant = from.root == TypeRoot::kTimestamp || from.root == TypeRoot::kTimestampLtz;
  return (instant || from.root == TypeRoot::kTime) && to.root == from.root && to.precision > from.precision &&
         to.precision <= (instant ? 6 : 3);
}

// Returns a finite number without an exponent and without needless zeros, so that equal numbers match.
std::optional<std::string> plain_number(std::string_view text) {
  constexpr int kMaxExponent = 400;  // No type has a larger one.
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  int exponent = 0;
  if (const size_t mark = text.find_first_of("eE"); mark != std::string_view::npos) {
    std::string_view rest = text.substr(mark + 1);
    if (rest.starts_with('+') && !rest.starts_with("+-")) rest.remove_prefix(1);
    const auto [end, error] = std::from_chars(rest.begin(), rest.end(), exponent);
    if (error != std::errc() || end != rest.end() || exponent > kMaxExponent || exponent < -kMaxExponent)
      return std::nullopt;
    text = text.substr(0, mark);
  }
  std::string digits(text);
  const size_t dot = std::min(digits.find('.'), digits.size());
  digits.erase(dot, 1);
  if (digits.empty() || digits.find_first_not_of("0123456789") != std::string::npos) return std::nullopt;
  const size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return "0";
  digits = digits.substr(first, digits.find_last_not_of('0') + 1 - first);
  const int64_t point = static_cast<int64_t>(dot) - static_cast<int64_t>(first) + exponent;
  if (point <= 0) {
    digits = "0." + std::string(static_cast<size_t>(-point), '0') + digits;
  } else if (point < std::ssize(digits)) {
    digits.insert(static_cast<size_t>(point), ".");
  } else {
    digits.resize(static_cast<size_t>(point), '0');
  }
  return negative ? "-" + digits : digits;
}

std::optional<format::Value> exact_number(std::string_view text, const DataType& type) {
  if (is_floating(type) && (text == "NaN" || text == "Infinity" || text == "-Infinity"))
    return text::parse_value(text, type).value();
  const std::optional<std::string> plain = plain_number(text);
  if (!plain) return std::nullopt;
  Result<format::Value> value = text::parse_value(*plain, type);
  if (!value.ok() || (is_floating(type) && plain_number(text::value_text(*value, type)) != plain))
    return std::nullopt;
  return *std::move(value);
}

std::string array_element_text(const format::Value& value, const DataType& type) {
  if (value.is_null()) return "NULL";
  if (value.is<bool>()) return value.get<bool>() ? "t" : "f";
  std::string text = (value.is<Buffer>() ? "\\x" : "") + text::value_text(value, type);
  if (!text.empty() && !equal_ignoring_case(text, "null") &&
      text.find_first_of("{},\"\\ \t\n\r\v\f") == std::string::npos)
    return text;
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + '"';
}

// An array gets PostgreSQL's syntax, in which those of several dimensions arrive.
std::string converted_text(const format::Value& value, const DataType& type) {
  if (type.root != TypeRoot::kArray) return text::value_text(value, type);
  std::string text = "{";
  for (const format::Value& element : value.get<format::ArrayValue>().elements)
    text += (text.size() > 1 ? "," : "") + array_element_text(element, type.element());
  return text + "}";
}

}  // namespace

bool is_exact_number(const DataType& type) { return integer_digits(type).has_value(); }

bool holds_all(const DataType& from, const DataType& to) {
  if (model::same_value_type(from, to) || model::is_widening(from, to) || to.root == TypeRoot::kString ||
      is_finer_time(from, to))
    return true;
  return to.root == TypeRoot::kDecimal && integer_digits(from) &&
         integer_digits(from) <= integer_digits(to) && from.scale <= to.scale;
}

bool is_convertible(const DataType& from, const DataType& to) {
  if (from.root == TypeRoot::kArray && to.root == TypeRoot::kArray)
    return to.element().nullable && is_convertible(from.element(), to.element());
  if (to.root == TypeRoot::kBoolean && integer_digits(from)) return true;
  return holds_all(from, to) || (is_numeric(to) && (is_numeric(from) || from.root == TypeRoot::kString));
}

std::optional<format::Value> convert_value(const format::Value& value, const DataType& from,
                                           const DataType& to) {
  if (value.is_null() || model::same_value_type(from, to) || is_finer_time(from, to)) return value;
  if (model::is_widening(from, to)) {
    format::Value wider = value;
    widen(wider, to);
    return wider;
  }
  if (!is_convertible(from, to)) return std::nullopt;
  if (to.root == TypeRoot::kString) return converted_text(value, from);
  if (to.root != TypeRoot::kArray) return exact_number(text::value_text(value, from), to);
  format::ArrayValue array;
  for (const format::Value& element : value.get<format::ArrayValue>().elements) {
    std::optional<format::Value> converted = convert_value(element, from.element(), to.element());
    if (!converted) return std::nullopt;
    array.elements.push_back(*std::move(converted));
  }
  return array;
}

std::optional<format::Value> convert_invalid(const InvalidValue& value, const DataType& from,
                                             const DataType& to) {
  // The text of an invalid string only describes its bytes.
  if (from.root == TypeRoot::kString || !is_utf8(value.text)) return std::nullopt;
  if (to.root == TypeRoot::kString) return value.text;
  return is_numeric(from) && is_numeric(to) ? exact_number(value.text, to) : std::nullopt;
}

}  // namespace strom::ingest::database
