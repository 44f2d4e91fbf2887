// What all requests that write rows have in common. Used by handlers, on the shard of their connection.
#pragma once

#include <algorithm>

#include "replica/replica.h"
#include "rpc/context.h"
#include "server/context.h"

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
Status take_room(TabletShard& shard, const replica::Replica& replica, uint64_t bytes);

// kUnsupportedVersion when a bucket is asked for by the name of a partition that was dropped, which lives on
// in a lake only.
template <class Bucket>
Status refuse_historical(const std::vector<Bucket>& buckets) {
  for (const Bucket& bucket : buckets) {
    if (!bucket.original_partition_name) continue;
    return make_error(ErrorCode::kUnsupportedVersion,
                      "partition {} was dropped, and historical partitions are not supported",
                      *bucket.original_partition_name);
  }
  return {};
}

}  // namespace strom::server
