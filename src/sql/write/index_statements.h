// Runs CREATE INDEX and DROP INDEX, which set and reset a table property. Calls block; any thread except the
// connection's loop. Errors have the codes of query_errors.h.
#pragma once

#include "sql/statement_hook.h"
#include "sql/write/schema_statements.h"

namespace strom::sql {

inline bool changes_index(const ClusterStatement& statement) {
  return statement.head.verb == StatementHead::Verb::kCreateIndex ||
         statement.head.verb == StatementHead::Verb::kDropIndex;
}

// For DROP INDEX without ON: returns whether the statement is for the cluster, and sets its table if one has
// an index of that name.
Result<bool> find_indexed_table(StatementContext& context, ClusterStatement& statement);

// CREATE INDEX waits for the build, unless it says CONCURRENTLY. If that takes longer than the timeout of a
// request, it only warns.
Status change_index(StatementContext& context, const ClusterStatement& statement);

}  // namespace strom::sql
