// IndexRange: some adjacent entries of a secondary index. A value.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace strom::kv {

// The entries from `first` up to the last one that starts with `last`.
struct IndexRange {
  std::string first;
  std::string last;

  bool ends_before(std::string_view entry) const { return entry.substr(0, last.size()) > last; }
  // Every entry of the range starts with it.
  std::string_view prefix() const { return {first.begin(), std::ranges::mismatch(first, last).in1}; }
  auto operator<=>(const IndexRange&) const = default;
};

// They are sorted, and no two overlap.
using IndexRanges = std::shared_ptr<const std::vector<IndexRange>>;

inline bool has_entry(const std::vector<IndexRange>& ranges, std::string_view entry) {
  const auto after = std::ranges::upper_bound(ranges, entry, std::less(), &IndexRange::first);
  return after != ranges.begin() && !after[-1].ends_before(entry);
}

}  // namespace strom::kv
