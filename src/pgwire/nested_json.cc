#include "pgwire/nested_json.h"

#include "base/strings.h"
#include "pgwire/datetime.h"

namespace strom::pgwire {

namespace {

void append_json_scalar(std::string& out, const format::Value& value, Oid type, const ValueStyle& style) {
  if (type == oid::kBool) {
    out += value.get<bool>() ? "true" : "false";
    return;
  }
  if (type == oid::kText) return append_json_string(out, value.get<std::string>());
  std::string text;
  if (type == oid::kTimestamp || type == oid::kTimestamptz) {
    append_timestamp(text, timestamp_micros(value), type == oid::kTimestamptz ? &style.zone : nullptr, true);
  } else {
    encode(text, value, type, false, style);
  }
  // JSON has no number for NaN and the infinities.
  if (find_scalar(type)->category == 'N' && text.back() <= '9') {
    out += text;
  } else {
    append_json_string(out, text);
  }
}

void append_json_map(std::string& out, const format::MapValue& map, const model::DataType& type,
                     const ValueStyle& style) {
  out += '{';
  for (size_t i = 0; i < map.keys.size(); ++i) {
    if (i > 0) out += ',';
    std::string key;
    append_json(key, map.keys[i], type.key(), style);
    if (key.starts_with('"')) {
      out += key;
    } else {
      append_json_string(out, key);
    }
    append_json(out += ':', map.values[i], type.value(), style);
  }
  out += '}';
}

}  // namespace

void append_json_string(std::string& out, std::string_view text) {
  constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
  out += '"';
  while (!text.empty()) {
    const auto [code, size] = first_character(text);
    if (size == 0) {
      out += "\ufffd";
    } else if (const size_t index = kEscaped.find(text.front()); index != std::string_view::npos) {
      out.append(1, '\\').append(1, "\"\\bfnrt"[index]);
    } else if (code < 0x20) {
      out += fmt::format("\\u{:04x}", static_cast<uint32_t>(code));
    } else {
      out += text.substr(0, size);
    }
    text.remove_prefix(size == 0 ? 1 : size);
  }
  out += '"';
}

void append_json(std::string& out, const format::Value& value, const model::DataType& type,
                 const ValueStyle& style) {
  if (value.is_null()) {
    out += "null";
  } else if (type.root == model::TypeRoot::kMap) {
    append_json_map(out, value.get<format::MapValue>(), type, style);
  } else if (type.root == model::TypeRoot::kArray) {
    const auto& elements = value.get<format::ArrayValue>().elements;
    out += '[';
    for (size_t i = 0; i < elements.size(); ++i)
      append_json(out += i > 0 ? "," : "", elements[i], type.element(), style);
    out += ']';
  } else if (type.root == model::TypeRoot::kRow) {
    const auto& fields = value.get<format::RowValue>().fields;
    out += '{';
    for (size_t i = 0; i < fields.size(); ++i) {
      append_json_string(out += i > 0 ? "," : "", type.fields[i].name);
      append_json(out += ':', fields[i], type.fields[i].type, style);
    }
    out += '}';
  } else {
    append_json_scalar(out, value, type_of(type).oid, style);
  }
}

}  // namespace strom::pgwire
