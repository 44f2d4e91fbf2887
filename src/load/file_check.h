// Checks a whole input against a table that does not exist yet. One thread.
#pragma once

#include "load/input_set.h"
#include "model/table_info.h"

namespace strom::load {

// Reads the input as a load would, and returns the first error that would stop the load, with the file's name
// and line. `max_partitions` is the server's limit, if it is known.
Status check_file(const InputSet& input, const ColumnMatcher& columns, const model::TableInfo& table,
                  LoadNotices& notices, std::optional<size_t> max_partitions = std::nullopt);

}  // namespace strom::load
