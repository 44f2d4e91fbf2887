// The execution side of a table function whose rows come as Arrow batches on several threads. Any thread.
#pragma once

#include <functional>
#include <vector>

#include "sql/duckdb_callbacks.h"

namespace strom::sql {

struct OpenScan {
  size_t parallelism = 1;
  // Makes the stream of one thread. Together the streams return every row, in batches that have the wanted
  // columns. A string column may be a dictionary in some batches. The function outlives its streams.
  std::function<columnar::BatchStream()> cursor;
  std::function<double()> progress;  // from 0 to 1
};

// The positions of the columns that DuckDB wants, in the order that it wants them.
Result<std::vector<size_t>> wanted_columns(duckdb_v2_table_function_init_global_info_handle info);
// Call it from the function's init_global callback. Errors of the scan are reported to `catalog`.
Status start_scan(duckdb_v2_table_function_init_global_info_handle info, OpenScan scan, SqlCatalog& catalog);
// Enables projection pushdown, and sets the callbacks that follow init_global.
Status set_scan_callbacks(duckdb_v2_table_function_handle function);

}  // namespace strom::sql
