// The table function strom_catalog(kind, name := …), which returns CatalogRows. It asks the cluster each time
// that it runs, with the user's rights.
#pragma once

#include "sql/duckdb_api.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

// `catalog` outlives the connection.
Status register_catalog(duckdb_v2_connection_handle connection, SqlCatalog& catalog);

}  // namespace strom::sql
