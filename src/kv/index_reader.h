// Reads one page of a lookup by a secondary index. An index may have stale entries, so each candidate's row
// is checked (IDX-1). Pages are in the order of the rows' keys, which an update never changes; so no row
// comes twice, and a lookup may change from the index to a scan between two pages. Blocks: for workers.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/index_layout.h"
#include "kv/index_range.h"
#include "kv/value_codec.h"

namespace strom::kv {

struct IndexQuery {
  IndexId index;
  IndexRanges ranges;
  std::string from_key = {};  // The page starts at this key.
  bool scan = false;
  size_t max_bytes = 1 << 20;  // The last row may exceed it.
  // With more entries than this the bucket is scanned, so many rows per page.
  size_t max_entries = 65'536;
  // It makes the query a probe, which never scans. That returns so many rows from the start or the end of
  // each range, or with 0 only counts the entries. Its page is `scanned` if the index is incomplete or has
  // too many.
  std::optional<size_t> probed_rows = std::nullopt;
  bool descending = false;
};

struct IndexPage {
  std::vector<std::string> values;      // plain, as lookups return them
  std::optional<std::string> next_key;  // absent in the last page
  bool scanned = false;
  size_t bytes = 0;
  int64_t entries_read = 0;
  int64_t rows_read = 0;
  IndexRanges suspects;  // Unless it is null, they seem to have many stale entries.
};

// Both cursors show the same moment. Without `entries`, or if that cursor fails, `rows` is scanned.
Result<IndexPage> read_index_page(const IndexQuery& query, const IndexLayout& layout, StoreCursor* entries,
                                  StoreCursor& rows, ValueReader& values);

Result<IndexPage> probe_index(const IndexQuery& query, const IndexLayout& layout, StoreCursor& entries,
                              StoreCursor& rows, ValueReader& values);

bool has_many_stale_entries(int64_t stale, int64_t checked);
// Adds a stored value to the page, or returns false if it has expired.
Result<bool> add_index_row(ByteView stored, ValueReader& values, IndexPage& page);
// Moves the cursor to the key, and returns whether it exists.
Result<bool> find_stored_key(StoreCursor& cursor, ByteView key);

}  // namespace strom::kv
