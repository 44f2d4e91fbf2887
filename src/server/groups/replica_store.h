// The GroupStore of a real replica. Lives on: the bucket's shard.
#pragma once

#include <memory>

#include "server/groups/group_store.h"

namespace strom::replica {
class Replica;
}  // namespace strom::replica

namespace strom::server {

// The store is bound to the replica's current leader epoch.
std::unique_ptr<GroupStore> make_replica_store(std::shared_ptr<replica::Replica> replica,
                                               std::function<bool(const model::TableBucket&)> may_exist);

}  // namespace strom::server
