// Makes Strom's tables visible to DuckDB. A replacement scan turns each name that DuckDB does not know into a
// direct query of the lake's files, or into a call of the table function strom_scan('database.table'), which
// runs a union scan on DuckDB's threads.
#pragma once

#include "sql/derived_filters.h"
#include "sql/direct/direct_scans.h"
#include "sql/duckdb_api.h"
#include "sql/explain_indexes.h"
#include "sql/sql_catalog.h"

namespace strom::sql {

// Its named parameters are `metadata`, a list such as '__offset,__bucket', and `at_unit` with `at_value`.
// With `only_count := 1` a constant column precedes the table's. DuckDB reads the first column if it needs
// none, so the scan can then read nothing.
inline constexpr std::string_view kScanFunction = "strom_scan";

// How the tables of the running statement are read.
struct TableAccess {
  explicit TableAccess(SqlCatalog& tables) : catalog(tables), direct(tables), derived(tables) {}

  SqlCatalog& catalog;
  DirectScans direct;
  DerivedFilters derived;
  std::map<SqlName, model::TablePath> replaced;  // the names that DuckDB has left to Strom, of current rows
  bool may_only_count = false;                   // The statement may need no column of some table.
  bool is_plain_count = false;  // It most likely needs none at all, so a direct scan would gain nothing.
  // While it is bound, these are its tokens before any rewriting, and those of each query('…') in it.
  std::vector<const SqlTokens*> written;
  std::map<model::TablePath, size_t> mentions;  // how often DuckDB has bound each table
  size_t intervals = 0;  // the count_intervals() of the statement and of the stored views that it has bound
  bool view_has_with = false;  // One of those views may have a common table expression.
  std::optional<std::vector<ExplainedScan>> explained;  // only during EXPLAIN
};

// `access` outlives the connection.
Status register_tables(duckdb_v2_connection_handle connection, TableAccess& access);
// The part of register_tables() that each further connection of the instance needs.
Status register_table_names(duckdb_v2_connection_handle connection, TableAccess& access);

}  // namespace strom::sql
