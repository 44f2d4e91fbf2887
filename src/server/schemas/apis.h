// The requests of the built-in schema registry, which check their own permissions. Messages:
// rpc/proto/registry.proto.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::server::schemas {

class Registry;

// Returns what the shards of a process share. It does nothing until the first request. The arguments outlive
// the requests.
std::shared_ptr<Registry> make_registry(Home& home, const ServerFacts& facts, const Options& options);

// While this process is the active coordinator, retries failed copies to remote storage until `scope` stops.
// These two live on the home shard.
async::Task<void> keep_copies(Registry& registry, async::TaskScope& scope);
// Returns an error while remote storage may lack an acknowledged change.
Status copy_status(const Registry& registry);

// Serves STROM_READ_REGISTRY, and on a coordinator STROM_ALTER_REGISTRY and STROM_IMPORT_SCHEMAS. `services`
// outlives the dispatcher.
void serve_registry(rpc::Dispatcher& dispatcher, Services& services,
                    const std::shared_ptr<Registry>& registry, bool coordinator);

}  // namespace strom::server::schemas
