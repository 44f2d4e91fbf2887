// The query worker's format "postgres": answers a pgwire::WorkerRequest with PostgreSQL's messages. Lives on:
// the worker's main thread.
#pragma once

#include "sql/worker_call.h"

namespace strom::sql::postgres {

// An error of the statement is sent as an ErrorResponse. Only those that concern the worker are returned: a
// cancellation, a lack of memory, a failed login and a failure to write.
Status answer(WorkerCall& call);

}  // namespace strom::sql::postgres
