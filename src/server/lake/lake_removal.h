// STROM_LAKE_REMOVE: a client asks for rows to be removed from a table's lake, and waits for the round.
#pragma once

#include "server/core/handlers.h"

namespace strom::server {

void serve_lake_removal(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
