// What a server does for etcd besides using it. Lives on: the gateway's loop.
#pragma once

#include "metastore/etcd/gateway.h"

namespace strom::metastore::etcd {

// kInvalidConfig, with the flags to set, if a reachable endpoint has too low a limit. It writes nothing.
async::Task<Status> check_limits(Gateway& gateway);

// These run until the gateway stops.
async::Task<void> keep_status(std::shared_ptr<Gateway> gateway, StoreStatus& status);
async::Task<void> keep_compacting(std::shared_ptr<Gateway> gateway, async::Duration history);

}  // namespace strom::metastore::etcd
