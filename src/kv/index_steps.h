// The bounded steps in which a secondary index is built, replayed and swept. Blocks: for workers. Errors are
// those of the stores, and kCorruptRecord.
#pragma once

#include <optional>
#include <string>

#include "kv/index_reader.h"

namespace strom::kv {

struct IndexStep {
  BufferedPut entries;              // without a mark
  size_t examined = 0;              // rows or entries
  std::optional<std::string> next;  // the key at which the next step starts; absent after the last
};

// The entries that the rows from the key `from` on need, expired rows included.
Result<IndexStep> entries_of_rows(StoreCursor& rows, std::string_view from, const IndexLayout& layout);
// The entries of the index from `from` on.
Result<IndexStep> stored_entries(StoreCursor& entries, std::string_view from);
// Those of them that are in one of the ranges and have no matching row. Both cursors show the same moment.
Result<IndexStep> stale_entries(StoreCursor& entries, StoreCursor& rows, std::string_view from,
                                const std::vector<IndexRange>& ranges, const IndexLayout& layout);
// The entries of the rows that whole batches of the changelog write. Their mark is the end of the batches.
Result<BufferedPut> entries_of_changelog(ByteView records, const Table& table, const IndexLayout& layout);

}  // namespace strom::kv
