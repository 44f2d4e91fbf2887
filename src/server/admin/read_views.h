// The handlers of STROM_GET_VIEW and STROM_LIST_VIEWS. They read the metadata store, so every server returns
// a view as soon as it is created. Lives on: the connection's shard.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::server {

void serve_view_reads(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
