// The check of requests that name the ingest worker which sends them.
#pragma once

#include <string>

#include "server/core/handlers.h"

namespace strom::server {

// Fails once the coordinator has replaced the worker. A suspended worker could otherwise drop a column that
// its successor has added, or create a table that the pipeline no longer owns.
async::Task<Status> check_ingest_worker(Services& services, std::string worker);

}  // namespace strom::server
