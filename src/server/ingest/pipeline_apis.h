// The requests of client/ingest.h, which the active coordinator serves on the home shard.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::server {

void serve_pipeline_apis(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
