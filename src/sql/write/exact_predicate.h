// Turns the condition of a DELETE into a predicate that a removal from the lake evaluates exactly as DuckDB
// evaluates the condition. Lives on: the engine's thread. Reasons:
// docs/decisions/0092-removals-from-the-lake.md.
#pragma once

#include "format/predicate.h"
#include "sql/statement_hook.h"
#include "sql/write/write_statement.h"

namespace strom::sql {

// Returns a query of the table's rows that match the statement's condition. It keeps the parameters.
std::string selection_query(const model::TableInfo& table, const ChangeStatement& change);

// DuckDB must have accepted selection_query(). kQueryInvalid says what has no exact equivalent.
Result<format::Predicate> exact_predicate(StatementContext& context, const model::TableInfo& table,
                                          const ChangeStatement& change);

}  // namespace strom::sql
