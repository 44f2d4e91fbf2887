// How the handlers of ACL and user requests reach the AccessStore from any shard.
#pragma once

#include "server/access/access_store.h"
#include "server/core/context.h"

namespace strom::server {

// Lets a list show what was just changed through another server. While the metadata store is unreachable, the
// list shows what this server enforces.
inline async::Task<Status> refresh_access(const Services& services) {
  return services.home(
      [](Home& home) { return home.access->connected() ? home.access->refresh() : async::ready(Status()); });
}

// AccessStore::change() on the active coordinator. `plan` runs on the home shard while the caller waits, so
// it may refer to the caller's variables.
inline async::Task<Status> change_access(const Services& services,
                                         std::function<Result<AccessStore::Edits>()> plan) {
  return services.home([plan = std::move(plan)](Home& home) {
    return home.coordinator != nullptr ? home.access->change(plan) : async::ready<Status>(no_coordinator());
  });
}

}  // namespace strom::server
