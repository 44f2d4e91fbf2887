#include "text/nearest_name.h"

#include <algorithm>
#include <numeric>

#include "base/options_value.h"

namespace strom::text {

namespace {

constexpr size_t kLongestShortWord = 5;

// This is the optimal string alignment distance, computed with the last three rows of its matrix.
size_t edit_distance(std::string_view from, std::string_view to) {
  std::vector<size_t> row(to.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  std::vector<size_t> previous = row;
  std::vector<size_t> before_previous = row;
  for (size_t i = 1; i <= from.size(); ++i) {
    before_previous.swap(previous);
    previous.swap(row);
    row[0] = i;
    for (size_t j = 1; j <= to.size(); ++j) {
      const size_t replaced = previous[j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1);
      row[j] = std::min({previous[j] + 1, row[j - 1] + 1, replaced});
      if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
        row[j] = std::min(row[j], before_previous[j - 2] + 1);
    }
  }
  return row.back();
}

}  // namespace

std::optional<std::string> nearest_name(std::string_view typed, const std::vector<std::string>& names) {
  const std::string word = to_lower(typed);
  size_t too_far = word.size() <= kLongestShortWord ? 2 : 3;
  std::optional<std::string> nearest;
  for (const std::string& name : names) {
    const size_t distance = edit_distance(word, to_lower(name));
    if (distance >= too_far) continue;
    too_far = distance;
    nearest = name;
  }
  return nearest;
}

}  // namespace strom::text
