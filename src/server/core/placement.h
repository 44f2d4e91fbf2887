// Which shard owns a bucket. A pure function: servers with as many shards agree, so replication connects
// shards pairwise (docs/decisions/0035-cost-independent-of-shards.md).
#pragma once

#include "model/table_bucket.h"

namespace strom::server {

// Each run of `shards` consecutive buckets covers all shards. The runs start at pseudo-random shards, because
// a server of a cluster leads every n-th bucket.
inline size_t shard_of(const model::TableBucket& bucket, size_t shards) {
  const size_t number = static_cast<uint32_t>(bucket.bucket.value);
  const model::TableBucket run{bucket.table, bucket.partition,
                               model::BucketId(static_cast<int32_t>(number / shards))};
  return (std::hash<model::TableBucket>{}(run) % shards + number) % shards;
}

}  // namespace strom::server
