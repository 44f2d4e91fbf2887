// Flight SQL's CommandStatementIngest. It runs in the server's own process, because it involves no SQL.
#pragma once

#include "sql/flight/statements.h"

namespace strom::sql {

// Creates or replaces the table as the command says, writes the rows as they arrive, and returns how many
// were acknowledged. An error's message has that count too. Its code is kTableNotExist, kTableAlreadyExist or
// one of query_errors.h.
Result<int64_t> run_ingest(const FlightOptions& options, FlightStatements& statements,
                           const FlightCaller& caller, const FlightCommand& command, FlightRows rows);

}  // namespace strom::sql
