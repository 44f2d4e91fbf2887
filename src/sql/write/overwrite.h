// Runs INSERT OVERWRITE, and INSERT with a PARTITION clause. Unless the servers can replace the rows, the old
// ones are removed after the new ones are staged, checked and saved, and before they are sent. Lives on: the
// engine's thread. Errors have the codes of query_errors.h. docs/reference/sql.md is the manual.
#pragma once

#include "sql/statement_hook.h"
#include "sql/write/schema_statements.h"

namespace strom::sql {

bool overwrites_or_names_partition(const ClusterStatement& statement);
// Returns the number of rows written.
Result<int64_t> overwrite_rows(StatementContext& context, const ClusterStatement& statement);

}  // namespace strom::sql
