// Conversions to JSON values. Include nlohmann/json.hpp in files that use them. Any thread.
#pragma once

#include <optional>
#include <string>

#include <nlohmann/json_fwd.hpp>

namespace strom::http {

// For the optional fields of messages.
template <class T, class J = nlohmann::ordered_json>
J json_if(bool present, const T& value) {
  return present ? J(value) : J();
}

template <class T, class J = nlohmann::ordered_json>
J or_null(const std::optional<T>& value) {
  return value ? J(*value) : J();
}

// Takes server IDs and integers alike.
template <class Range, class J = nlohmann::ordered_json>
J number_array(const Range& numbers) {
  J array = J::array();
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
