// The handlers of STROM_CREATE_VIEW and STROM_DROP_VIEW. Lives on: the connection's shard.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::server {

void serve_view_changes(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
