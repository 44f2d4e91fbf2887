// The replica of a bucket whose rows a client names by their keys. Used on the shard that owns the bucket.
#pragma once

#include "rpc/api.h"
#include "server/core/context.h"
#include "server/tablet/routing.h"

namespace strom::server {

// Errors of ReplicaSet::find() and check_routing(). kUnsupportedVersion: a client that speaks `version`
// encodes the table's keys as older servers did, and would miss its rows.
Result<std::shared_ptr<replica::Replica>> find_keyed(const TabletShard& shard,
                                                     const model::TableBucket& bucket,
                                                     rpc::ApiVersion version, RoutingCount routing);

// Counts a lookup that began at `began`, and the rows that it found.
void count_lookup(const replica::Replica& replica, async::Instant began, const kv::StoredValues& values);
void count_lookup(const replica::Replica& replica, async::Instant began, const kv::PrefixTotals& found);

// Count the keys, or the prefixes, that belong in another bucket than the replica's.
void count_misrouted_keys(const replica::Replica& replica, const kv::Table& table,
                          std::span<const Slice> keys);
void count_misrouted_prefixes(const replica::Replica& replica, std::span<const Slice> prefixes);

// A table whose lake is ahead of its KV store would answer with missing or outdated rows.
Status check_not_behind_lake(const replica::Replica& replica);

}  // namespace strom::server
