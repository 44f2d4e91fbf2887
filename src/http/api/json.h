// Conversions to JSON values. Any thread.
#pragma once

#include <optional>
#include <string>

#include "json/json.h"
#include "model/ids.h"

namespace strom::http {

using Json = json::Ordered;

// For the optional fields of messages.
template <class T>
Json json_if(bool present, const T& value) {
  return present ? Json(value) : Json();
}

template <class T>
Json or_null(const std::optional<T>& value) {
  return value ? Json(*value) : Json();
}

// Returns a string, because JavaScript rounds large numbers.
inline Json int64_or_null(std::optional<int64_t> value) {
  return value ? Json(std::to_string(*value)) : Json();
}

inline Json time_json(std::optional<model::Timestamp> time) { return time ? Json(time->value) : Json(); }

// Takes server IDs and integers alike.
template <class Range>
Json number_array(const Range& numbers) {
  Json array = Json::array();
  for (const auto& number : numbers) {
    if constexpr (requires { number.value; }) {
      array.push_back(number.value);
    } else {
      array.push_back(number);
    }
  }
  return array;
}

}  // namespace strom::http
