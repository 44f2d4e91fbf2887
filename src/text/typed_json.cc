#include "text/typed_json.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/strings.h"
#include "text/value_text.h"

namespace strom::text {

std::string typed_text(const format::Value& value, const model::DataType& type) {
  const auto* given = value.get_if<std::string>();
  std::string text = given != nullptr ? *given : value_text(value, type);
  if (type.root == model::TypeRoot::kTimestamp || type.root == model::TypeRoot::kTimestampLtz)
    std::ranges::replace(text, ' ', 'T');
  return text;
}

void TypedJson::append_string(std::string& out, std::string_view text) {
  const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
  out += '"';
  while (true) {
    const auto plain = static_cast<size_t>(std::ranges::find_if_not(text, is_plain) - text.begin());
    out += text.substr(0, plain);
    text.remove_prefix(plain);
    if (text.empty()) break;
    const size_t size = first_character(text).size;
    const char c = text[0];
    if (size == 0) {
      out += "\\ufffd";
      replaced_bytes_ = true;
    } else if (size > 1) {
      out += text.substr(0, size);
    } else if (c == '"' || c == '\\' || c == '\n') {
      out += '\\';
      out += c == '\n' ? 'n' : c;
    } else {
      out += fmt::format("\\u{:04x}", static_cast<unsigned>(static_cast<uint8_t>(c)));
    }
    text.remove_prefix(std::max<size_t>(size, 1));
  }
  out += '"';
}

void TypedJson::append_strings(std::string& out, const std::vector<std::string>& texts) {
  out += '[';
  for (size_t i = 0; i < texts.size(); ++i) {
    if (i > 0) out += ',';
    append_string(out, texts[i]);
  }
  out += ']';
}

void TypedJson::append_bigint(std::string& out, std::string_view digits) const {
  if (quote_bigints_) out += '"';
  out += digits;
  if (quote_bigints_) out += '"';
}

void TypedJson::append_nested(std::string& out, const format::Value& value, const model::DataType& type) {
  if (const auto* array = value.get_if<format::ArrayValue>()) {
    out += '[';
    for (size_t i = 0; i < array->elements.size(); ++i) {
      if (i > 0) out += ',';
      append(out, array->elements[i], type.element());
    }
    out += ']';
    return;
  }
  const auto* map = value.get_if<format::MapValue>();
  const std::vector<format::Value>& members =
      map != nullptr ? map->values : value.get<format::RowValue>().fields;
  out += '{';
  for (size_t i = 0; i < members.size(); ++i) {
    if (i > 0) out += ',';
    if (map == nullptr) {
      append_string(out, type.fields[i].name);
    } else {
      append_string(out, map->keys[i].is_null() ? "null" : typed_text(map->keys[i], type.key()));
    }
    out += ':';
    append(out, members[i], map != nullptr ? type.value() : type.fields[i].type);
  }
  out += '}';
}

void TypedJson::append(std::string& out, const format::Value& value, const model::DataType& type) {
  using enum model::TypeRoot;
  if (value.is_null()) {
    out += "null";
    return;
  }
  switch (type.root) {
    case kBoolean:
    case kTinyInt:
    case kSmallInt:
    case kInteger:
      out += value_text(value, type);
      return;
    case kBigInt:
      return append_bigint(out, value_text(value, type));
    case kFloat:
    case kDouble: {
      const std::string number = value_text(value, type);
      if (number.find_first_of("NI") != std::string::npos) return append_string(out, number);
      out += number;
      // Parsers read -0 as the integer 0.
      if (number.find_first_of(".e") == std::string::npos) out += ".0";
      return;
    }
    case kChar:
    case kString:
      return append_string(out, value.get<std::string>());
    case kArray:
    case kMap:
    case kRow:
      return append_nested(out, value, type);
    default:
      return append_string(out, typed_text(value, type));
  }
}

void TypedJson::add_warnings(std::vector<std::string>& warnings) const {
  if (replaced_bytes_)
    warnings.emplace_back("a string is not valid UTF-8, so some of its bytes are shown as U+FFFD");
}

}  // namespace strom::text
