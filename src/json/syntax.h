// Checks the syntax of JSON without building a value. Pure; any thread.
#pragma once

#include <string_view>

namespace strom::json {

// It does not recurse, so the text may have any depth.
bool is_valid(std::string_view text);

}  // namespace strom::json
