// The query that stands for a table whose files DuckDB reads itself. Pure; any thread.
//
//   SELECT … FROM read_parquet([files]) [WHERE strom_visible(…)]
//   UNION ALL … one such branch for each layout of files …
//   UNION ALL SELECT … FROM the rest
#pragma once

#include <functional>
#include <string>

#include "sql/direct/direct_streams.h"
#include "sql/direct/visible_rows.h"

namespace strom::sql {

// Each keeps its argument for the statement, and returns the number by which the query names it.
struct DirectRegistry {
  std::function<std::string(DirectStream)> add_stream;
  std::function<std::string(RowFilter)> add_filter;
};

// The result has the table's columns.
std::string direct_query(const DirectContext& context, const DirectRegistry& registry);

}  // namespace strom::sql
