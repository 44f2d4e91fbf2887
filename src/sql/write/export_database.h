// EXPORT DATABASE writes only DuckDB's own objects, which must not pass for an export of the cluster. Lives
// on: the engine's thread, while no result is open.
#pragma once

#include <string_view>

#include "sql/duckdb_session.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

// Refuses an export that can only mean the cluster's tables, and warns if it may mean them. Any other
// statement passes.
Status check_export(std::string_view text, DuckdbSession& session, SqlCatalog& catalog);

}  // namespace strom::sql
