// Replaces DuckDB's arithmetic with intervals. DuckDB adds the time of an interval to a TIMESTAMPTZ before
// its months, and its binder takes two calls for one if their constant intervals are equally long, such as '1
// month' and '30 days'. These overloads tell such calls apart by their bind data.
#pragma once

#include "sql/duckdb_api.h"

namespace strom::sql {

Status register_interval_operators(duckdb_v2_connection_handle connection);

}  // namespace strom::sql
