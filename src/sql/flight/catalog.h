// The catalog commands of Flight SQL. The cluster is one catalog, and its databases are the catalog's
// schemas. Calls block; any thread except the connection's loop.
#pragma once

#include <vector>

#include "columnar/batch.h"
#include "sql/flight/messages.h"
#include "sql/flight/server.h"

namespace strom::sql {

// The schema that Flight SQL prescribes for the command's result. Null if it is no catalog command.
columnar::SchemaPtr catalog_schema(const FlightCommand& command);

// Returns the result of a catalog command, with what the user may describe. Errors have the codes of
// query_errors.h.
Result<std::vector<columnar::Batch>> list_catalog(const FlightOptions& options,
                                                  const client::BasicCredentials& user,
                                                  const FlightCommand& command);

}  // namespace strom::sql
