// The text and binary forms of PostgreSQL's numbers, for values.h. Pure; any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/endian.h"
#include "base/result.h"

namespace strom::pgwire {

template <class T>
void append_be(std::string& out, T value) {
  uint8_t bytes[sizeof(T)];
  store_be(bytes, value);
  out.append(reinterpret_cast<const char*>(bytes), sizeof(T));
}

void append_float(std::string& out, float value, int32_t extra_digits);
void append_float(std::string& out, double value, int32_t extra_digits);

// A numeric has at most this many digits on each side of the point.
inline constexpr int32_t kMaxNumericDigits = 1000;

// The canonical text of a numeric is NaN, [-]Infinity, or digits without an exponent or leading zeros. It
// keeps the trailing zeros of the fraction.
Result<std::string> canonical_numeric(std::string_view text);
Result<std::string> numeric_from_binary(std::string_view bytes);
void append_binary_numeric(std::string& out, std::string_view canonical);
// Returns "1.5" for "1.500", and "100" for "100.0".
std::string_view without_trailing_zeros(std::string_view canonical);

}  // namespace strom::pgwire
