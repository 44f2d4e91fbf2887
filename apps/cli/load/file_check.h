// Checks a whole file against a table that does not exist yet. One thread.
#pragma once

#include "cli/load/input_file.h"
#include "model/table_info.h"

namespace strom::app {

// Reads the file as a load would, and returns the first error that would stop the load, with the file's name
// and line. It cannot foresee a server's limits, such as the number of partitions.
Status check_file(const InputFile& file, const ColumnMatcher& columns, const model::TableInfo& table,
                  LoadNotices& notices);

}  // namespace strom::app
