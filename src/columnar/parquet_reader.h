// Reads a Parquet file of a Store as a stream of batches, with memory bounded per column. Any thread.
#pragma once

#include <string>

#include "columnar/batch.h"
#include "lake/store.h"

namespace strom::columnar {

// Returns all rows in file order, conformed to `schema`, which may have no columns. A top-level column is
// found by field ID if both sides have one, else by name; a missing one is null. `bytes` is the file's size.
// Errors name the file. `store` outlives the stream.
Result<BatchStream> read_parquet(lake::Store& store, const std::string& path, int64_t bytes,
                                 const SchemaPtr& schema);

}  // namespace strom::columnar
