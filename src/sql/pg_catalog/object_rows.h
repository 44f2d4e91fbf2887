// The table function strom_pg_objects(kind), which returns ClusterObjects as rows. The views of
// pg_catalog.sql are made of them. The kinds are schemas, roles, settings, types, relations and columns.
#pragma once

#include "sql/duckdb_api.h"
#include "sql/pg_catalog/cluster_objects.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

// No query may run once `catalog` or `objects` is gone.
Status register_object_rows(duckdb_v2_connection_handle connection, SqlCatalog& catalog,
                            ClusterObjects& objects);

}  // namespace strom::sql
