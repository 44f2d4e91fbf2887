// The worker's format `api`, for POST /api/v2/sql. docs/formats/query-process.md has its arguments.
#pragma once

#include "sql/worker_call.h"

namespace strom::app {

Status run_api_format(sql::WorkerCall& call);

}  // namespace strom::app
