// The requests of online backup. `services` outlives the dispatcher. Messages:
// rpc/proto/backup.proto.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::server::backup {

// STROM_BACKUP_NOW and STROM_BACKUP_STATUS, on coordinators.
void serve_operator_apis(rpc::Dispatcher& dispatcher, Services& services);
// STROM_BACKUP_FLUSH, on tablet servers.
void serve_flush(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server::backup
