// Reads a query worker's response in the format `arrow`. Calls block; one thread at a time.
#pragma once

#include "serve/workers/pool.h"
#include "sql/flight/statements.h"

namespace strom::sql {

// Waits for the first rows. Warnings go to the caller as they arrive, and those that precede the schema are
// in its metadata too. The stream ends without an error only if the worker has confirmed the whole result.
Result<FlightRows> read_worker_rows(serve::WorkerQuery query, const FlightCaller& caller);

}  // namespace strom::sql
