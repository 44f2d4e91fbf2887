#include "text/json_value.h"

#include <algorithm>
#include <cmath>

#include "base/display_text.h"
#include "model/number_types.h"
#include "text/value_text.h"

namespace strom::text {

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

Error expected(std::string_view what, const Json& json) {
  return make_error(ErrorCode::kCorruptRecord, "expected {}, found {}", what,
                    excerpt(json_source_text(json)));
}

Error inside(const Error& error, std::string_view field) { return in_context(error, "{}", field); }

Result<Value> array_from(const Json& json, const DataType& element, const LeafParser& leaves) {
  if (!json.is_array()) return expected("a JSON array", json);
  format::ArrayValue array;
  for (const Json& one : json) array.elements.push_back(STROM_TRY(value_from(one, element, leaves)));
  return Value(std::move(array));
}

Result<Value> map_from(const Json& json, const DataType& type, const LeafParser& leaves) {
  if (!json.is_object()) return expected("a JSON object", json);
  format::MapValue map;
  for (const auto& [key, value] : json.items()) {
    map.keys.push_back(STROM_TRY(parse_value(key, type.key())));
    map.values.push_back(STROM_TRY(value_from(value, type.value(), leaves)));
  }
  return Value(std::move(map));
}

Result<Value> row_from(const Json& json, const std::vector<DataField>& fields, const LeafParser& leaves) {
  if (!json.is_object()) return expected("a JSON object", json);
  format::RowValue row;
  size_t used = 0;
  for (const DataField& field : fields) {
    const auto found = json.find(field.name);
    if (found != json.end()) ++used;
    Result<Value> value =
        found != json.end() ? value_from(*found, field.type, leaves) : value_from(Json(), field.type, leaves);
    if (!value.ok()) return inside(value.error(), field.name);
    row.fields.push_back(std::move(*value));
  }
  if (used == json.size()) return Value(std::move(row));
  for (const auto& [key, value] : json.items()) {
    const bool known = std::ranges::any_of(fields, [&](const DataField& field) { return field.name == key; });
    if (known) continue;
    std::vector<std::string_view> names;
    for (const DataField& field : fields) names.push_back(field.name);
    return make_error(ErrorCode::kCorruptRecord, "unknown column '{}'; valid columns: {}", excerpt(key),
                      fmt::join(names, ", "));
  }
  return expected("no duplicate fields", json);
}

Result<Value> parse_strict_leaf(std::string_view text, const DataType& type, bool is_string) {
  const bool is_boolean = text == "true" || text == "false";
  if (is_string || (is_boolean ? type.root == TypeRoot::kBoolean : model::is_number(type.root)))
    return parse_value(text, type);
  return make_error(ErrorCode::kCorruptRecord, "expected {}, found {}", type, excerpt(text));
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
      if (std::isfinite(value.get<float>())) return json::parse_or_null<Json>(value_text(value, type));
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

std::string json_text(const Value& value, const DataType& type) { return json::print(json_of(value, type)); }

Result<Value> value_from(const Json& json, const DataType& type, const LeafParser& leaves) {
  if (json.is_null()) {
    if (type.nullable) return Value();
    return make_error(ErrorCode::kCorruptRecord, "expected {}, found null or no value", type);
  }
  if (type.root == TypeRoot::kArray) return array_from(json, type.element(), leaves);
  if (type.root == TypeRoot::kMap) return map_from(json, type, leaves);
  if (type.root == TypeRoot::kRow) return row_from(json, type.fields, leaves);
  if (json.is_string()) return leaves(json.get_ref<const std::string&>(), type, true);
  return leaves(json_source_text(json), type, false);
}

Result<Value> parse_json_text(std::string_view text, const DataType& type) {
  return value_from(STROM_TRY(parse_json(text, type)), type, parse_strict_leaf);
}

}  // namespace strom::text
