// Reads a Parquet file of a Store as a stream of batches, with memory bounded per column. Any thread.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "columnar/column_resolution.h"
#include "columnar/lake_table.h"
#include "lake/store.h"

namespace strom::columnar {

// Which rows to read, and how. Columns are named as in the wanted schema.
struct ParquetSelection {
  // Row groups whose statistics a range rules out are skipped. Other rows are returned, matching or not.
  std::vector<ColumnRange> ranges = {};
  // Only the row groups that start in [first_row, end_row) are read.
  int64_t first_row = 0;
  int64_t end_row = INT64_MAX;
  std::optional<int64_t> file_rows = std::nullopt;  // kCorruptRecord if the file has another number
  std::shared_ptr<const std::vector<bool>> deleted = nullptr;  // by position in the file
  // These columns may keep their stored form. A string is an Arrow dictionary if the file has small ones for
  // it, and a decimal that is stored as an integer has 32 or 64 bits.
  std::set<std::string> compact = {};
  // Neighbouring column chunks are fetched in one request. The stream then holds up to two row groups of 16
  // MiB.
  bool coalesce_reads = false;
};

// Returns the selected rows in file order, conformed to `schema`, which may have no columns. `bytes` is the
// file's size. Errors name the file. They are kInvalidTable, and name the column too, if `rules` do not
// resolve a column or its values do not fit. `store` outlives the stream.
Result<BatchStream> read_parquet(lake::Store& store, const std::string& path, int64_t bytes,
                                 const SchemaPtr& schema, const ColumnRules& rules = {},
                                 const ParquetSelection& selection = {});

}  // namespace strom::columnar
