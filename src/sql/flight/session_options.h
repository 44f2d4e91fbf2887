// The session options of Flight SQL: the default schema and the time zone. The client keeps them in cookies,
// so the server has no state to limit or to lose. Any thread.
#pragma once

#include <arrow/flight/server.h>

#include "sql/flight/statements.h"

namespace strom::sql {

// Sets the caller's database and time zone from the call's cookies or, failing that, its headers.
void apply_session_options(const arrow::flight::ServerCallContext& context, FlightCaller& caller);
// Sets a cookie by which a later call shows that its client keeps cookies.
void probe_cookies(const arrow::flight::ServerCallContext& context);

bool is_session_action(std::string_view type);
// Returns the body of the result.
Result<std::string> run_session_action(const arrow::flight::ServerCallContext& context, std::string_view type,
                                       std::string_view body, const FlightCaller& caller,
                                       FlightStatements& statements);

}  // namespace strom::sql
