#include "iceberg/json.h"

#include <stdexcept>
#include <utility>

#include "json/json.h"

namespace strom::iceberg {

Result<Json> parse_json(std::string_view text) {
  Json json = STROM_TRY(json::parse(text));
  if (!json.is_object()) return make_error(ErrorCode::kCorruptRecord, "expected a JSON object");
  return json;
}

std::string dump_json(const Json& json) { return json::print(json); }

void throw_malformed(std::string_view member, std::string_view expected) {
  throw std::runtime_error(fmt::format("'{}': expected {}", member, expected));
}

int64_t as_int64(const Json& value, std::string_view name) {
  if (!value.is_number_integer() ||
      (value.is_number_unsigned() && !std::in_range<int64_t>(value.get<uint64_t>()))) {
    throw_malformed(name, "a 64-bit integer");
  }
  return value.get<int64_t>();
}

int32_t as_int32(const Json& value, std::string_view name) {
  const int64_t number = as_int64(value, name);
  if (!std::in_range<int32_t>(number)) throw_malformed(name, "a 32-bit integer");
  return static_cast<int32_t>(number);
}

const Json* Members::find(const char* name) const {
  const auto found = object_.find(name);
  return found == object_.end() || found->is_null() ? nullptr : &*found;
}

const Json& Members::get(const char* name) const {
  const Json* value = find(name);
  if (value == nullptr) throw_malformed(name, "a value");
  return *value;
}

std::optional<int64_t> Members::optional_int64(const char* name) const {
  return find(name) == nullptr ? std::nullopt : std::optional(int64(name));
}

std::optional<int32_t> Members::optional_int32(const char* name) const {
  return find(name) == nullptr ? std::nullopt : std::optional(int32(name));
}

bool Members::boolean(const char* name) const {
  const Json& value = get(name);
  if (!value.is_boolean()) throw_malformed(name, "a boolean");
  return value.get<bool>();
}

std::string Members::text(const char* name) const {
  const Json& value = get(name);
  if (value.is_binary()) return {value.get_binary().begin(), value.get_binary().end()};
  if (!value.is_string()) throw_malformed(name, "a string");
  return value.get<std::string>();
}

std::optional<std::string> Members::optional_text(const char* name) const {
  return find(name) == nullptr ? std::nullopt : std::optional(text(name));
}

const Json& Members::array(const char* name) const {
  static const Json kEmpty = Json::array();
  const Json* value = find(name);
  if (value == nullptr) return kEmpty;
  if (!value->is_array()) throw_malformed(name, "an array");
  return *value;
}

StringMap Members::strings(const char* name) const {
  StringMap map;
  const Json* value = find(name);
  if (value == nullptr) return map;
  if (!value->is_object()) throw_malformed(name, "an object");
  for (auto entry = value->begin(); entry != value->end(); ++entry) {
    if (!entry->is_string()) throw_malformed(entry.key(), "a string");
    map.emplace(entry.key(), entry->get<std::string>());
  }
  return map;
}

}  // namespace strom::iceberg
