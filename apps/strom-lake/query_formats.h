// The output formats of `strom-lake query`. Any thread.
#pragma once

#include "sql/worker_call.h"

namespace strom::app {

// kQueryInvalid for an unknown name.
Result<sql::WorkerFormat> find_query_format(std::string_view name);

}  // namespace strom::app
