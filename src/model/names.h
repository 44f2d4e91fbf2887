// Small things about names: membership in lists, how lists are printed in messages, comparing. Pure, any
// thread.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/ranges.h>

#include "base/strings.h"

namespace strom::model {

inline bool contains(const std::vector<std::string>& names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

// "[a, b]"
inline std::string print_names(const std::vector<std::string>& names) {
  return fmt::format("[{}]", fmt::join(names, ", "));
}

using strom::equal_ignoring_case;

}  // namespace strom::model
