// The receiving side of the identity check between servers: answers STROM_IDENTIFY, and refuses the requests
// of servers that cannot be part of this cluster. Format: docs/formats/cluster-id.md.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::server {

// Serves STROM_IDENTIFY. The control requests and follower fetches that `dispatcher` already serves then fail
// with kAuthorization if the caller is a Fluss server, or has not named this cluster although the cluster
// uses a gated feature. Both arguments belong to one shard.
void serve_identity(rpc::Dispatcher& dispatcher, const Services& services, bool is_coordinator);

// Keeps the registered tablet servers that get no role among the health issues, until `scope` stops. On the
// home shard.
async::Task<void> report_refused_servers(metastore::Metastore& store, Identity& identity,
                                         async::TaskScope& scope);

}  // namespace strom::server
