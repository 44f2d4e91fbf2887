// The scalar function strom_pg_fact(kind, subject, detail), which is pg_fact() for the macros of
// pg_catalog.sql. Its arguments and its result are strings. strom_pg_action is the same for the kinds that
// have an effect: DuckDB calls it exactly for the rows that reach it.
#pragma once

#include "sql/duckdb_api.h"
#include "sql/pg_catalog/cluster_objects.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

// No query may run once `catalog` or `objects` is gone.
Status register_fact_function(duckdb_v2_connection_handle connection, SqlCatalog& catalog,
                              ClusterObjects& objects, bool is_action);

}  // namespace strom::sql
