// Shortens a list of names for a message. Pure.
#pragma once

#include <span>
#include <string>
#include <vector>

#include <fmt/ranges.h>

namespace strom::text {

// Returns, for example, "a, b, c and 7 more".
inline std::string abridged_list(const std::vector<std::string>& names, size_t most = 5) {
  if (names.size() <= most) return fmt::format("{}", fmt::join(names, ", "));
  return fmt::format("{} and {} more", fmt::join(std::span(names).first(most), ", "), names.size() - most);
}

}  // namespace strom::text
