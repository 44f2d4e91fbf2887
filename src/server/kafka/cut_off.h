// Without the metadata store, a dropped server never learns of its successors. It would keep naming itself as
// leader and group coordinator, and Kafka's clients keep asking a server that responds. Lives on: the home
// shard. Upstream has no counterpart.
#pragma once

#include "server/cluster/readiness.h"

namespace strom::server {

// Fails if this server has lost the metadata store and is not ready. An outage of the store alone passes.
inline async::Task<Status> check_not_cut_off(Home& home) {
  if (home.readiness == nullptr || home.metastore.connected()) co_return Status();
  co_return co_await home.readiness->check();
}

}  // namespace strom::server
