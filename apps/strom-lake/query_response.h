// The formats `json` and `arrow` of docs/formats/query-process.md.
#pragma once

#include "sql/worker_call.h"

namespace strom::app {

Status respond_with_json(sql::WorkerCall& call);
// The call's parameters are an Arrow IPC stream, or empty.
Status respond_with_arrow(sql::WorkerCall& call);

}  // namespace strom::app
