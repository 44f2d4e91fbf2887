// Runs the statement of a sandbox request, and writes its result in the format of the pipe protocol.
#pragma once

#include "query_limits.h"

namespace strom::app {

// Returns the JSON response, or an empty string after it has written an Arrow stream to standard output.
// `parameters` is an Arrow IPC stream, or empty.
Result<std::string> respond_to_query(const sql::SandboxRequest& request, const std::string& parameters,
                                     sql::SqlEngine& engine, QueryLimits& limits);

}  // namespace strom::app
