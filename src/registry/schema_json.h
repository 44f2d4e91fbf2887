// Reads JSON of any origin without exceptions. Internal to this module. Pure; any thread.
#pragma once

#include "json/json.h"

namespace strom::registry {

using Json = nlohmann::json;

// Returns null unless `object` is an object with that member.
inline const Json& member(const Json& object, std::string_view name) {
  static const Json kNull;
  const auto found = object.find(name);
  return found == object.end() ? kNull : *found;
}

// Returns an empty string unless the member is a string.
inline std::string text_member(const Json& object, std::string_view name) {
  const Json& value = member(object, name);
  return value.is_string() ? value.get<std::string>() : std::string();
}

// Returns -1 unless the member is an integer from 0 to INT32_MAX.
inline int32_t count_member(const Json& object, std::string_view name) {
  const Json& value = member(object, name);
  return value.is_number_unsigned() && value.get<uint64_t>() <= INT32_MAX ? value.get<int32_t>() : -1;
}

template <class... Args>
Error invalid_schema(fmt::format_string<Args...> format, Args&&... args) {
  return make_error(ErrorCode::kCorruptRecord, format, std::forward<Args>(args)...);
}

}  // namespace strom::registry
