// The cast from BLOB to JSON, which DuckDB applies to the bytes in `value->>'url'`. Its own makes a JSON
// string of their escapes, in which no field is ever found. This one reads the bytes as JSON, and fails for
// others.
#pragma once

#include "sql/duckdb_api.h"

namespace strom::sql {

Status register_blob_json_cast(duckdb_v2_connection_handle connection);

}  // namespace strom::sql
