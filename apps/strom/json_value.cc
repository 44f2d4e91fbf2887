#include "json_value.h"

#include <algorithm>
#include <cmath>

#include "value_text.h"

namespace strom::app {

using format::Value;
using model::DataField;
using model::DataType;
using model::TypeRoot;

namespace {

Json array_of(const format::ArrayValue& array, const DataType& element) {
  Json json = Json::array();
  for (const Value& value : array.elements) json.push_back(json_of(value, element));
  return json;
}

Json object_of(const format::MapValue& map, const DataType& type) {
  Json json = Json::object();
  for (size_t i = 0; i < map.keys.size(); ++i) {
    const Value& key = map.keys[i];
    json[key.is_null() ? "null" : value_text(key, type.key())] = json_of(map.values[i], type.value());
  }
  return json;
}

Json object_of(const format::RowValue& row, const std::vector<DataField>& fields) {
  Json json = Json::object();
  for (size_t i = 0; i < fields.size(); ++i) json[fields[i].name] = json_of(row.fields[i], fields[i].type);
  return json;
}

// A file's text that is not UTF-8 is shown, not refused.
std::string dumped(const Json& json) { return json.dump(-1, ' ', false, Json::error_handler_t::replace); }

Error expected(std::string_view what, const Json& json) {
  std::string found = dumped(json);
  constexpr size_t kShown = 60;
  if (found.size() > kShown) found = found.substr(0, kShown) + "…";
  return make_error(ErrorCode::kCorruptRecord, "expected {}, found {}", what, found);
}

Error inside(const Error& error, std::string_view field) {
  return make_error(error.code, "{}: {}", field, error.message);
}

Result<Value> array_from(const Json& json, const DataType& element) {
  if (!json.is_array()) return expected("a JSON array", json);
  format::ArrayValue array;
  for (const Json& one : json) array.elements.push_back(STROM_TRY(value_from(one, element)));
  return Value(std::move(array));
}

Result<Value> map_from(const Json& json, const DataType& type) {
  if (!json.is_object()) return expected("a JSON object", json);
  format::MapValue map;
  for (const auto& [key, value] : json.items()) {
    map.keys.push_back(STROM_TRY(parse_value(key, type.key())));
    map.values.push_back(STROM_TRY(value_from(value, type.value())));
  }
  return Value(std::move(map));
}

Result<Value> row_from(const Json& json, const std::vector<DataField>& fields) {
  if (!json.is_object()) return expected("a JSON object", json);
  format::RowValue row;
  size_t used = 0;
  for (const DataField& field : fields) {
    const auto found = json.find(field.name);
    if (found != json.end()) ++used;
    Result<Value> value =
        found != json.end() ? value_from(*found, field.type) : value_from(Json(), field.type);
    if (!value.ok()) return inside(value.error(), field.name);
    row.fields.push_back(std::move(*value));
  }
  if (used == json.size()) return Value(std::move(row));
  for (const auto& [key, value] : json.items()) {
    const bool known = std::ranges::any_of(fields, [&](const DataField& field) { return field.name == key; });
    if (known) continue;
    std::vector<std::string_view> names;
    for (const DataField& field : fields) names.push_back(field.name);
    return make_error(ErrorCode::kCorruptRecord, "unknown column '{}'; valid columns: {}", key,
                      fmt::join(names, ", "));
  }
  return expected("no duplicate fields", json);
}

bool is_number(TypeRoot root) {
  return root == TypeRoot::kTinyInt || root == TypeRoot::kSmallInt || root == TypeRoot::kInteger ||
         root == TypeRoot::kBigInt || root == TypeRoot::kFloat || root == TypeRoot::kDouble ||
         root == TypeRoot::kDecimal;
}

}  // namespace

Json json_of(const Value& value, const DataType& type) {
  if (value.is_null()) return nullptr;
  switch (type.root) {
    case TypeRoot::kBoolean:
      return value.get<bool>();
    case TypeRoot::kTinyInt:
      return value.get<int8_t>();
    case TypeRoot::kSmallInt:
      return value.get<int16_t>();
    case TypeRoot::kInteger:
      return value.get<int32_t>();
    case TypeRoot::kBigInt:
      return value.get<int64_t>();
    case TypeRoot::kFloat:
      // Through its own text: 0.1f is 0.1, not 0.10000000149011612.
      if (std::isfinite(value.get<float>())) return Json::parse(value_text(value, type));
      return value_text(value, type);
    case TypeRoot::kDouble:
      if (std::isfinite(value.get<double>())) return value.get<double>();
      return value_text(value, type);
    case TypeRoot::kArray:
      return array_of(value.get<format::ArrayValue>(), type.element());
    case TypeRoot::kMap:
      return object_of(value.get<format::MapValue>(), type);
    case TypeRoot::kRow:
      return object_of(value.get<format::RowValue>(), type.fields);
    default:
      return value_text(value, type);
  }
}

std::string json_text(const Value& value, const DataType& type) { return dumped(json_of(value, type)); }

Result<Value> value_from(const Json& json, const DataType& type) {
  if (json.is_null()) {
    if (type.nullable) return Value();
    return make_error(ErrorCode::kCorruptRecord, "expected {}, found null or no value", type);
  }
  if (type.root == TypeRoot::kArray) return array_from(json, type.element());
  if (type.root == TypeRoot::kMap) return map_from(json, type);
  if (type.root == TypeRoot::kRow) return row_from(json, type.fields);
  if (json.is_string()) return parse_value(json.get_ref<const std::string&>(), type);
  if (type.root == TypeRoot::kBoolean && json.is_boolean()) return Value(json.get<bool>());
  if (type.root == TypeRoot::kDouble && json.is_number()) return Value(json.get<double>());
  if (is_number(type.root) && json.is_number()) return parse_value(json.dump(), type);
  return expected(type.to_string(), json);
}

Result<Value> parse_json_text(std::string_view text, const DataType& type) {
  const Json json = Json::parse(text, nullptr, false);
  if (json.is_discarded())
    return make_error(ErrorCode::kCorruptRecord, "expected {} as JSON, found '{}'", type, text);
  return value_from(json, type);
}

}  // namespace strom::app
