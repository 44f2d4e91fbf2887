// Finds the name that a user probably meant. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace strom::text {

// Returns the first of the names with the smallest edit distance from `typed`, ignoring case. The distance is
// at most 2, or 1 for a short word; swapping two adjacent characters counts as one edit.
std::optional<std::string> nearest_name(std::string_view typed, const std::vector<std::string>& names);

}  // namespace strom::text
