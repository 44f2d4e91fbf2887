// The bucket count with which a client routed a request, checked against that of the bucket's partition. Used
// on the shard that owns the bucket. Written down in docs/guides/tables.md.
#pragma once

#include <optional>

#include "replica/replica.h"
#include "server/core/context.h"

namespace strom::server {

// As a request has it. Clients before Java 1.0.0, and the Python and Rust clients 1.0.0, send none.
using RoutingCount = std::optional<int32_t>;

template <class Message>
RoutingCount routing_count_of(const Message& message) {
  return message.has_routing_bucket_count() ? RoutingCount(message.routing_bucket_count()) : std::nullopt;
}

// kInvalidBucketRouting if the count is wrong, or missing although the table was rescaled.
Status check_routing(const TabletShard& shard, const replica::Replica& replica, RoutingCount count);

// The same for an append. Rows without a bucket key may go to any bucket, so they need no count.
Status check_append_routing(const TabletShard& shard, const replica::Replica& replica, RoutingCount count);

}  // namespace strom::server
