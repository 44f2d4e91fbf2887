// DuckDB's plan cannot say how strom_scan reads a table, so EXPLAIN gets a row about its secondary indexes.
// Blocks; the thread of the statement.
#pragma once

#include <memory>
#include <vector>

#include "sql/derived_filters.h"
#include "sql/direct/direct_scans.h"
#include "sql/sql_engine.h"

namespace strom::sql {

// A call of strom_scan. DuckDB fills in the filters after it has bound the call.
struct ExplainedScan {
  TableReference reference;
  std::shared_ptr<const PushedFilters> filters;
};

// Appends the row `index_plan` to a plan, with a line for each scan whose filter or order fits an index.
void explain_indexes(SqlResult& plan, const std::vector<ExplainedScan>& scans, SqlCatalog& catalog,
                     DerivedFilters& derived);

}  // namespace strom::sql
