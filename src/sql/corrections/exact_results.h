// Keeps results from the values that DuckDB's export to Arrow would change: a type whose internal encoding
// Arrow would get, a UHUGEINT above the signed range, a TIMETZ's offset, and an interval's time of more than
// 292 years. Any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sql/bound_column.h"
#include "sql/duckdb_api.h"

namespace strom::sql {

// Whether a type, as DuckDB names it, is or contains one of these.
bool type_contains(std::string_view type, std::initializer_list<std::string_view> names);

// Fails with kQueryInvalid for a type of which no value is exported exactly. Unless `values_are_checked`, it
// also fails for UHUGEINT and TIMETZ.
Status require_exportable(std::string_view type, bool values_are_checked);
// Whether only some values of the type are exported exactly.
bool needs_value_check(std::string_view type);
// Returns a query of the same rows that fails at such a value, or for such a type. Without `columns`,
// repeated names become distinct.
std::string with_value_checks(std::string_view query, const std::vector<BoundColumn>& columns);
// Fails at such a value in a chunk of a result.
Status check_chunk(duckdb_v2_data_chunk_handle chunk, idx_t columns);

Status register_value_check(duckdb_v2_connection_handle connection);

}  // namespace strom::sql
