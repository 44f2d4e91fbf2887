// The decoder of values.h, for the text format.
#include <algorithm>
#include <charconv>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "json/json.h"
#include "pgwire/datetime.h"
#include "pgwire/decode.h"
#include "pgwire/numbers.h"

namespace strom::pgwire {

namespace {

constexpr std::string_view kBlanks = " \t\n\r\v\f";

Error invalid_syntax(std::string_view text, Oid type) {
  return make_error(kInvalidText, "invalid input syntax for type {}: \"{}\"", type_name({type}),
                    excerpt(text, 100));
}

template <class T>
Result<T> parse_any_number(std::string_view text, Oid type) {
  std::string_view digits = trim(text, kBlanks);
  if (digits.starts_with('+') && !digits.starts_with("+-")) digits.remove_prefix(1);
  T number = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number);
  if (end != digits.end() || error == std::errc::invalid_argument) return invalid_syntax(text, type);
  if (error == std::errc()) return number;
  return make_error(kOutOfRange, "value \"{}\" is out of range for type {}", excerpt(text, 100),
                    type_name({type}));
}

template <class T>
Result<format::Value> parse_any_integer(std::string_view text, Oid type) {
  return format::Value(int64_t{STROM_TRY(parse_any_number<T>(text, type))});
}

Result<format::Value> parse_boolean(std::string_view text) {
  const std::string word = to_lower(trim(text.substr(0, 100), kBlanks));
  const auto starts = [&](std::string_view full) { return !word.empty() && full.starts_with(word); };
  if (starts("true") || starts("yes") || word == "on" || word == "1") return format::Value(true);
  if (starts("false") || starts("no") || word == "of" || word == "off" || word == "0")
    return format::Value(false);
  return invalid_syntax(text, oid::kBool);
}

Result<format::Value> parse_bytea(std::string_view text) {
  if (text.starts_with("\\x")) {
    std::string digits = to_lower(text.substr(2));
    std::erase_if(digits, [](char c) { return kBlanks.contains(c); });
    Buffer bytes = from_hex(digits);
    if (bytes.size() * 2 != digits.size()) return invalid_syntax(text, oid::kBytea);
    return format::Value(std::move(bytes));
  }
  Buffer bytes;
  for (size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<uint8_t>(text[at]);
    if (text.substr(at).starts_with("\\\\")) {
      ++at;
    } else if (byte == '\\') {
      const std::string_view octal = text.substr(at + 1, 3);
      const auto [end, error] = std::from_chars(octal.begin(), octal.end(), byte, 8);
      if (error != std::errc() || end - octal.begin() != 3) return invalid_syntax(text, oid::kBytea);
      at += 3;
    }
    bytes.push_back(byte);
  }
  return format::Value(std::move(bytes));
}

Result<format::Value> parse_uuid(std::string_view text) {
  const bool braced = text.size() > 2 && text.starts_with('{') && text.ends_with('}');
  std::string digits = to_lower(braced ? text.substr(1, text.size() - 2) : text);
  std::erase(digits, '-');
  const Buffer bytes = from_hex(digits);
  if (bytes.size() != 16) return invalid_syntax(text, oid::kUuid);
  return decode_binary(as_text(bytes), oid::kUuid);
}

// Removes one element, and leaves the comma or brace after it. Returns nothing if it is malformed.
std::optional<format::Value> take_array_element(std::string_view& rest) {
  rest = trim(rest, kBlanks);
  const bool quoted = rest.starts_with('"');
  bool escaped = false;
  std::string text;
  size_t kept = 0;  // Blanks after this length are not part of an unquoted element.
  size_t at = quoted ? 1 : 0;
  for (; at < rest.size() && !std::string_view(quoted ? "\"" : ",}{\"").contains(rest[at]); ++at) {
    const bool escape = rest[at] == '\\' && at + 1 < rest.size();
    escaped = escaped || escape;
    text += rest[escape ? ++at : at];
    if (quoted || escape || !kBlanks.contains(text.back())) kept = text.size();
  }
  if (at == rest.size() || (!quoted && kept == 0)) return std::nullopt;
  rest = trim(rest.substr(quoted ? at + 1 : at), kBlanks);
  text.resize(kept);
  if (!quoted && !escaped && equal_ignoring_case(text, "NULL")) return format::Value();
  return format::Value(std::move(text));
}

Result<format::Value> parse_array(std::string_view text, Oid type, const ValueStyle& style) {
  const auto malformed = [&] {
    return make_error(kInvalidText, "malformed array literal: \"{}\"", excerpt(text, 100));
  };
  std::string_view rest = trim(text, kBlanks);
  if (!rest.starts_with('{')) return malformed();
  rest = trim(rest.substr(1), kBlanks);
  if (rest.starts_with('{')) return several_dimensions();
  format::ArrayValue array;
  if (rest == "}") return format::Value(std::move(array));
  while (true) {
    std::optional<format::Value> element = take_array_element(rest);
    if (!element || (rest != "}" && !rest.starts_with(','))) return malformed();
    if (array.elements.size() == kMaxArrayElements) return too_many_elements();
    if (!element->is_null()) element = STROM_TRY(decode_text(element->get<std::string>(), type, style));
    array.elements.push_back(*std::move(element));
    if (rest == "}") return format::Value(std::move(array));
    rest.remove_prefix(1);
  }
}

Result<format::Value> parse_any_time(std::string_view text, Oid type, const SessionZone& zone) {
  if (type == oid::kDate) return format::Value(STROM_TRY(parse_date(text)));
  if (type == oid::kInterval) return STROM_TRY(parse_interval(text)).value();
  if (type == oid::kTimestamp || type == oid::kTimestamptz)
    return format::Value(STROM_TRY(parse_timestamp(text, type == oid::kTimestamptz ? &zone : nullptr)));
  const ZonedTime time = STROM_TRY(parse_time(text, zone));
  if (type == oid::kTime) return format::Value(time.micros);
  std::string canonical;
  append_time(canonical, time.micros);
  append_offset(canonical, time.offset);
  return format::Value(std::move(canonical));
}

}  // namespace

Result<format::Value> decode_text(std::string_view text, Oid type, const ValueStyle& style) {
  switch (type) {
    case oid::kBool:
      return parse_boolean(text);
    case oid::kInt2:
      return parse_any_integer<int16_t>(text, type);
    case oid::kInt4:
      return parse_any_integer<int32_t>(text, type);
    case oid::kInt8:
      return parse_any_integer<int64_t>(text, type);
    case oid::kOid:
      return parse_any_integer<uint32_t>(text, type);
    case oid::kFloat4:
      return format::Value(STROM_TRY(parse_any_number<float>(text, type)));
    case oid::kFloat8:
      return format::Value(STROM_TRY(parse_any_number<double>(text, type)));
    case oid::kNumeric:
      return format::Value(STROM_TRY(canonical_numeric(text)));
    case oid::kBytea:
      return parse_bytea(text);
    case oid::kUuid:
      return parse_uuid(text);
    case oid::kDate:
    case oid::kTime:
    case oid::kTimetz:
    case oid::kTimestamp:
    case oid::kTimestamptz:
    case oid::kInterval:
      return parse_any_time(text, type, style.zone);
    case oid::kJson:
    case oid::kJsonb:
      if (!json::parse(text).ok()) return invalid_syntax(text, oid::kJson);
      return format::Value(std::string(text));
    default:
      if (element_of(type) != 0) return parse_array(text, element_of(type), style);
      return format::Value(std::string(text));
  }
}

}  // namespace strom::pgwire
