// Finds the table or database that a write names. As in a query, case matters only if several names match.
// Calls block; any thread except the connection's loop. Errors have the codes of query_errors.h.
#pragma once

#include <optional>
#include <string>

#include "sql/sql_catalog.h"

namespace strom::sql {

// Returns the name that the database has in the cluster, if it exists.
Result<std::optional<std::string>> find_target_database(SqlCatalog& catalog, const std::string& name);
// Fails with kQueryDenied if a table of exactly this name may exist, but is hidden from the user.
Result<std::optional<model::TableInfo>> find_target_table(SqlCatalog& catalog, const model::TablePath& path);

}  // namespace strom::sql
