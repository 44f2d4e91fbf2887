// Registers table functions, and executes those whose rows come as Arrow batches on several threads. Any
// thread.
#pragma once

#include <functional>
#include <vector>

#include "sql/duckdb_callbacks.h"

namespace strom::sql {

struct OpenScan {
  size_t parallelism = 1;
  // Makes the stream of one thread. Together the streams return every row, in batches that have the wanted
  // columns. A column may be a dictionary or a narrow decimal in some batches. Batches without columns
  // stand for a BOOLEAN column of true. The function outlives its streams.
  std::function<columnar::BatchStream()> cursor;
  std::function<double()> progress;  // from 0 to 1
};

// The positions of the columns that DuckDB wants, in the order that it wants them.
Result<std::vector<size_t>> wanted_columns(duckdb_v2_table_function_init_global_info_handle info);
// Call it from the function's `start` callback. Errors of the scan are reported to `catalog`.
Status start_scan(duckdb_v2_table_function_init_global_info_handle info, OpenScan scan, SqlCatalog& catalog);

// A parameter of a table function. An optional one is NULL by default.
struct FunctionParameter {
  std::string_view name;
  std::string_view type;
  bool optional = false;
};

struct TableFunction {
  SqlCatalog& catalog;  // It receives the callbacks' errors, and outlives the connection.
  std::function<Status(duckdb_v2_function_bind_info_handle, duckdb_v2_table_function_bind_info_handle,
                       duckdb_v2_context_handle)>
      bind;
  std::function<Status(duckdb_v2_table_function_filter_pushdown_info_handle)> filter;  // It may be empty.
  std::function<Status(duckdb_v2_table_function_init_global_info_handle, duckdb_v2_context_handle,
                       SqlCatalog&)>
      start;
  // If this is empty, `start` must call start_scan(), and projections are pushed down.
  std::function<Status(duckdb_v2_table_function_exec_info_handle, duckdb_v2_context_handle)> produce;
};

Status register_table_function(duckdb_v2_connection_handle connection, std::string_view name,
                               std::initializer_list<FunctionParameter> parameters,
                               const TableFunction& callbacks);

}  // namespace strom::sql
