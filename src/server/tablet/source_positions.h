// The requests of ingest workers to tablet servers. Used by handlers, on the shard of their connection.
// Format: docs/formats/source-positions.md.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::server {

void serve_source_positions(rpc::Dispatcher& dispatcher, Services& services);

// Fails with kAuthorization unless the session has ALL on the cluster. Moving a source's position makes its
// pipeline skip changes, so WRITE on the table is not enough.
Status authorize_source_write(const Services& services, const rpc::RequestContext& context);

}  // namespace strom::server
