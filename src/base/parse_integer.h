// Decimal integers in text. Pure; any thread.
#pragma once

#include <charconv>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <type_traits>

namespace strom {

// Returns nothing unless all of `text` is an integer from `min` to `max`, without blanks or a plus sign.
template <class T = int64_t>
std::optional<T> parse_integer(std::string_view text,
                               std::type_identity_t<T> min = std::numeric_limits<T>::min(),
                               std::type_identity_t<T> max = std::numeric_limits<T>::max()) {
  T number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end != text.end() || number < min || number > max) return std::nullopt;
  return number;
}

}  // namespace strom
