// The two halves of decode() in values.h. Internal to this module. Pure; any thread.
#pragma once

#include "pgwire/values.h"

namespace strom::pgwire {

inline constexpr size_t kMaxArrayElements = 1'000'000;

// The text is valid UTF-8.
Result<format::Value> decode_text(std::string_view text, Oid type, const ValueStyle& style);
Result<format::Value> decode_binary(std::string_view bytes, Oid type);

inline Error several_dimensions() {
  return make_error(kNotSupported, "array values with several dimensions are not supported");
}
inline Error too_many_elements() {
  return make_error(kNotSupported, "array values with more than {} elements are not supported",
                    kMaxArrayElements);
}

}  // namespace strom::pgwire
