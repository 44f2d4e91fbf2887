// Translates the filters that DuckDB offers to a table function. Only inside the pushdown callback.
#pragma once

#include <set>

#include "format/predicate.h"
#include "sql/duckdb_api.h"

namespace strom::sql {

// A predicate that holds for every row that passes the filters. What cannot be translated counts as true.
// The schema's columns start at `first_column` of the function's. Only `with_null_tests` translates IS NULL.
Result<format::Predicate> implied_predicate(duckdb_v2_table_function_filter_pushdown_info_handle info,
                                            const model::Schema& schema, size_t first_column = 0,
                                            bool with_null_tests = false);
// Adds the columns that the filters depend on, except within coalesce() and tests for NULL.
Status add_tested_columns(duckdb_v2_table_function_filter_pushdown_info_handle info,
                          std::set<size_t>& columns);

}  // namespace strom::sql
