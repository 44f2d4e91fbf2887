// Runs DROP and UNDROP. Calls block; any thread except the connection's loop. Errors
// have the codes of query_errors.h. docs/reference/sql.md is the manual.
#pragma once

#include "client/dropped_tables.h"
#include "sql/write/schema_statements.h"

namespace strom::sql {

// For DROP TABLE, DROP DATABASE and UNDROP TABLE.
Status drop_or_undrop(SqlCatalog& catalog, const ClusterStatement& statement);

// Runs `function(connection, arguments..., deadline)`. A request that was sent is not cancelled.
template <class F, class... Arguments>
auto ask_connection(const scan::Source& source, F function, const Arguments&... arguments) {
  return source.ask([&](client::Admin&, async::Deadline until) {
    return function(source.connection, arguments..., until);
  });
}

void print_notices(const scan::Source& source, const std::vector<std::string>& notices);

}  // namespace strom::sql
