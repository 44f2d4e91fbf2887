// The query that stands for a table whose files DuckDB reads itself. Pure; any thread.
//
//   SELECT … FROM read_parquet([files]) [ANTI JOIN changed keys] [ANTI JOIN deleted positions]
//   UNION ALL … one such branch for each layout of files …
//   UNION ALL SELECT … FROM the rest
#pragma once

#include <functional>
#include <string>

#include "sql/direct/direct_streams.h"

namespace strom::sql {

// `publish` returns the call of a table function that reads the stream. The result has the table's columns.
std::string direct_query(const DirectContext& context,
                         const std::function<std::string(DirectStream)>& publish);

}  // namespace strom::sql
