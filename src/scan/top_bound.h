// Derives from an ordered index, or from the statistics of a lake's row groups, a condition that the first
// rows in some order most likely meet. Blocks; any thread except the connection's loop.
#pragma once

#include "scan/scan_parts.h"

namespace strom::scan {

struct TopRows {
  size_t column = 0;  // its position in the table
  bool descending = false;
  bool nulls_first = false;
  int64_t count = 0;
};

struct TopBound {
  format::Predicate pruning;                       // It holds for the lake's rows that meet `exact`.
  format::Predicate exact;                         // The rows that meet it precede all others.
  std::optional<int64_t> snapshot = std::nullopt;  // of the lake, if `pruning` is right only for that
  int64_t stored_rows = 0;       // These meet it, but may be deleted or fail the request's filter.
  std::string short_index = {};  // See ScanRequest.
};

// Returns nothing if a bound would spare little.
Result<std::optional<TopBound>> find_top_bound(const ScanParts& parts, const TopRows& top);

}  // namespace strom::scan
