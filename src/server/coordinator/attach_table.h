// STROM_ATTACH_TABLE: adds a table from a backup copy. docs/formats/backup.md describes the protocol.
#pragma once

#include "server/core/handlers.h"

namespace strom::server {

void serve_attach_table(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
