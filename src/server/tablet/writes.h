// What all requests that write rows have in common. Used by handlers, on the shard of their connection.
#pragma once

#include <algorithm>

#include "replica/replica.h"
#include "rpc/context.h"
#include "server/core/confirm_write.h"

namespace strom::server {

struct WriteTerms {
  replica::Acks acks;
  async::Instant deadline;
};

// `acks` and `timeout` as they came. kInvalidRequiredAcks.
Result<WriteTerms> accept_write(const Services& services, const rpc::RequestContext& context, int32_t acks,
                                Millis timeout);

// To be asked before a client's rows go to a replica. kDiskWriteLocked: the disk is nearly full. A replica
// that does not lead has room for all, and refuses them itself: then clients ask who does.
// kInvalidTable for an internal table, and kStorage from a closed WriteGate.
Status take_room(TabletShard& shard, const replica::Replica& replica, uint64_t bytes);

}  // namespace strom::server
