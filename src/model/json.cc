#include "model/json.h"

#include "json/object.h"

namespace strom::model {

using json::OrderedObject;

Result<Json> parse_json_object(std::string_view text, ErrorCode code, JsonSource source) {
  constexpr json::ParseOptions kRequest{.max_depth = kMaxJsonDepth, .max_members = kMaxJsonMembers};
  constexpr json::ParseOptions kStored{.max_depth = kMaxJsonDepth + 8};
  Json json;
  const auto error = json::parse_into(json, text, source == JsonSource::kStored ? kStored : kRequest);
  if (json.is_object()) return json;
  if (!error) return make_error(code, "expected a JSON object, found {}", json.type_name());
  if (error->kind == json::ParseError::Kind::kSyntax)
    return make_error(code, "invalid JSON: {}", error->detail);
  return make_error(code, "the JSON is nested deeper than {} or has an object with more than {} members",
                    kMaxJsonDepth, kMaxJsonMembers);
}

std::string dump_json(const Json& json) { return json::print(json); }

Status JsonObject::check() const {
  if (json_.is_object()) return {};
  return make_error(code_, "{}: expected a JSON object, found {}", what_, json_.type_name());
}

const Json* JsonObject::find(std::string_view name) const { return OrderedObject(json_).find(name); }

Result<const Json*> JsonObject::get(std::string_view name) const {
  STROM_TRY(check());
  const Json* value = find(name);
  if (value == nullptr) return make_error(code_, "{}: '{}' is missing", what_, name);
  return value;
}

template <class Read>
auto JsonObject::read(const Read& from) const {
  Status status;
  Result value = from(OrderedObject(json_, status));
  if (!status.ok()) value = make_error(code_, "{}: {}", what_, status.error().message);
  return value;
}

Result<std::optional<int64_t>> JsonObject::optional_int64(std::string_view name) const {
  return read([&](const OrderedObject& in) { return in.optional_int64(name); });
}

Result<std::optional<int32_t>> JsonObject::optional_int32(std::string_view name) const {
  return read([&](const OrderedObject& in) { return in.optional_int32(name); });
}

Result<int64_t> JsonObject::int64(std::string_view name) const {
  STROM_TRY(get(name));
  return *STROM_TRY(optional_int64(name));
}

Result<int32_t> JsonObject::int32(std::string_view name) const {
  STROM_TRY(get(name));
  return *STROM_TRY(optional_int32(name));
}

Result<std::optional<std::string>> JsonObject::optional_text(std::string_view name) const {
  return read([&](const OrderedObject& in) { return in.optional_text(name); });
}

Result<std::string> JsonObject::text(std::string_view name) const {
  STROM_TRY(get(name));
  return *STROM_TRY(optional_text(name));
}

Result<bool> JsonObject::boolean_or(std::string_view name, bool absent) const {
  return read([&](const OrderedObject& in) { return in.optional_boolean(name).value_or(absent); });
}

Result<std::vector<std::string>> JsonObject::texts(std::string_view name) const {
  STROM_TRY(get(name));
  return texts_or_none(name);
}

Result<std::vector<std::string>> JsonObject::texts_or_none(std::string_view name) const {
  return read([&](const OrderedObject& in) { return in.texts(name); });
}

Result<std::vector<int32_t>> JsonObject::int32s(std::string_view name) const {
  STROM_TRY(get(name));
  const auto numbers = STROM_TRY(read([&](const OrderedObject& in) { return in.int64s(name); }));
  return std::vector<int32_t>(numbers.begin(), numbers.end());
}

Result<std::vector<ServerId>> JsonObject::servers(std::string_view name) const {
  const std::vector<int32_t> ids = STROM_TRY(int32s(name));
  return std::vector<ServerId>(ids.begin(), ids.end());
}

Result<std::vector<ServerId>> JsonObject::servers_or_none(std::string_view name) const {
  return find(name) == nullptr ? std::vector<ServerId>() : servers(name);
}

Result<Properties> JsonObject::properties(std::string_view name) const {
  STROM_TRY(get(name));
  return read([&](const OrderedObject& in) {
    Properties result;
    for (const auto& [key, item] : in.entries(name)) {
      // Numbers and booleans count as their text, as they do upstream.
      if (item.is_structured() || item.is_null()) in.reject(name, "expected an object of strings");
      result.set(key, json::unquoted(item));
    }
    return result;
  });
}

Json json_of(const Properties& properties) {
  Json object = Json::object();
  for (const auto& [key, value] : properties) object[key] = value;
  return object;
}

Json json_of(const std::vector<std::string>& texts) { return texts; }

Json json_of(const std::vector<ServerId>& servers) {
  Json array = Json::array();
  for (ServerId server : servers) array.push_back(server.value);
  return array;
}

}  // namespace strom::model
