// Reads a Parquet file of a Store as a stream of batches, with memory bounded per column. Any thread.
#pragma once

#include <string>

#include "columnar/column_resolution.h"
#include "lake/store.h"

namespace strom::columnar {

// Returns all rows in file order, conformed to `schema`, which may have no columns. `bytes` is the file's
// size. Errors name the file. They are kInvalidTable, and name the column too, if `rules` do not resolve a
// column or its values do not fit. `store` outlives the stream.
Result<BatchStream> read_parquet(lake::Store& store, const std::string& path, int64_t bytes,
                                 const SchemaPtr& schema, const ColumnRules& rules = {});

}  // namespace strom::columnar
