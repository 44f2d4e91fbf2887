// Lists the readable offsets of many partitions of one table, with one request per server. Lives on: the
// connection's loop.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "client/connection.h"

namespace strom::client {

// A partition as it was listed, or an unpartitioned table.
struct ListedPartition {
  model::PhysicalTablePath path;
  std::optional<model::PartitionId> id;
};

struct BucketOffsets {
  model::Offset start;  // the first offset that the servers still have
  model::Offset end;    // the high watermark
};
// By bucket. Empty for a partition that was dropped since it was listed.
using PartitionOffsets = std::vector<BucketOffsets>;

// It gets a bucket and its partition's bucket count.
using BucketFilter = std::function<bool(int32_t, int32_t)>;

// The offsets of each partition, in their order, as Admin::offsets() returns them. Partitions on servers that
// lack STROM_LIST_TABLE_OFFSETS, or with an unavailable bucket, are asked for one by one, each for at most
// `patience`. kPartitionNotExists if a partition was recreated. Afterwards, the connection's metadata has no
// earlier partition of the same name. The offsets of a bucket that `wanted` refuses have no meaning.
async::Task<Result<std::vector<PartitionOffsets>>> list_table_offsets(Connection& connection,
                                                                      model::TableId table,
                                                                      std::vector<ListedPartition> partitions,
                                                                      async::Duration patience,
                                                                      BucketFilter wanted = {});

}  // namespace strom::client
