// STROM_TRUNCATE_LOG: empties a log table or a topic. docs/formats/rpc.md describes the protocol.
#pragma once

#include "server/core/handlers.h"

namespace strom::server {

void serve_truncate_log(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
