// The requests about secondary indexes. Used by handlers, on the shard of their connection.
// Format: docs/formats/secondary-index.md.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::server {

void serve_indexes(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
