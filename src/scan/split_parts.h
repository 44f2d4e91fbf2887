// Divides a lake split into parts that threads can read at the same time. Any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "columnar/lake_table.h"

namespace strom::scan {

using Part = std::function<Result<columnar::BatchStream>()>;

// Roughly the memory of one record in a ChangelogTail that has only keys.
inline constexpr int64_t kTailBytesPerKey = 128;

struct SplitRead {
  columnar::SchemaPtr schema;    // as for Split::open; it includes `key`
  std::vector<std::string> key;  // the columns that identify a row in its bucket; none for a log table
  std::vector<columnar::ColumnRange> ranges = {};  // row groups that they rule out are skipped
  std::set<std::string> compact = {};              // see ParquetSelection
  size_t merge_bytes = 0;                          // for the keys of newer records
  bool divide_files = true;                        // false: at most one part reads a file
  // How much of `merge_bytes` a changelog tail takes. If not null, it is set before a part is opened.
  std::shared_ptr<const std::atomic<size_t>> tail_bytes = nullptr;
};

// Read in this order, the parts of a log table's split return its rows in file order. If the schema has no
// columns, they take the row counts from the manifests.
std::vector<Part> split_parts(const columnar::Split& split, const SplitRead& read);

using BatchMap = std::function<Result<columnar::Batch>(const columnar::Batch&)>;
columnar::BatchStream map_batches(columnar::BatchStream stream, BatchMap map);
columnar::BatchStream no_batches();
// Batches without columns.
columnar::BatchStream counted_rows(int64_t rows);
// About how many parts split_parts() makes of a split with plain files.
size_t divided_parts(const columnar::Split& split);

// A batch of `schema` with these columns, except that dictionaries and narrow decimals keep their type.
columnar::Batch batch_with_compact_columns(const columnar::SchemaPtr& schema, int64_t rows,
                                           std::vector<std::shared_ptr<arrow::Array>> columns);

}  // namespace strom::scan
