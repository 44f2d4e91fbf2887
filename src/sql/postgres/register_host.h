// Gives DuckDB the functions of host_functions.h. One thread.
#pragma once

#include "sql/duckdb_api.h"

namespace strom::sql::postgres {

Status register_host_function(duckdb_v2_connection_handle connection);

}  // namespace strom::sql::postgres
