// Strom's own requests about consumer groups, which need no Kafka listener. A request is passed on to the
// server that coordinates its group. Format: docs/formats/consumer-groups.md.
#pragma once

#include "rpc/dispatcher.h"

namespace strom::server {

class GroupShard;

// `shard` outlives the dispatcher's last call.
void serve_group_apis(rpc::Dispatcher& dispatcher, GroupShard& shard);

}  // namespace strom::server
