// The sandbox's check of a statement. The locked DuckDB instance enforces the rest. One thread.
#pragma once

#include <string>

#include "sql/duckdb_session.h"

namespace strom::sql {

// kQueryInvalid unless the text, whose tokens are given, is a query or the EXPLAIN of one.
Status require_query(DuckdbSession& session, const std::string& text, std::span<const SqlToken> tokens);

}  // namespace strom::sql
