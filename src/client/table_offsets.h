// Lists the readable offsets of many partitions of one table, with one request per server. Lives on: the
// connection's loop.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "client/connection.h"
#include "model/source_position.h"

namespace strom::client {

// A partition as it was listed, or an unpartitioned table.
struct ListedPartition {
  model::PhysicalTablePath path;
  std::optional<model::PartitionId> id;
};

// The rows of a KV store after the changes below an offset.
struct CountedRows {
  int64_t count = 0;
  model::Offset offset;
};

// What a leader knows of the batches of a database pipeline. They may be past the high watermark.
struct SourceMarks {
  model::Offset end;                // after the last one
  model::SourcePosition unsettled;  // see SourceCondition::unsettled
};

struct BucketOffsets {
  model::Offset start;  // the first offset that the servers still have
  model::Offset end;    // the high watermark
};
// By bucket. Empty for a partition that was dropped since it was listed.
using PartitionOffsets = std::vector<BucketOffsets>;

// It gets a bucket and its partition's bucket count.
using BucketFilter = std::function<bool(int32_t, int32_t)>;

struct OffsetListing {
  BucketFilter wanted = {};  // The offsets of a bucket that it refuses have no meaning.
  // It gets the reason if a partition has been unavailable for a second, and the call goes on waiting.
  std::function<void(const Error&)> on_wait = {};
  // It receives LeaderAndIsr::loss_epoch of the buckets whose servers tell it.
  std::map<model::TableBucket, model::LeaderEpoch>* loss_epochs = nullptr;
  // It receives the rows of the KV stores that keep a count.
  std::map<model::TableBucket, CountedRows>* row_counts = nullptr;
  std::map<model::TableBucket, SourceMarks>* source_marks = nullptr;
  // It receives Refill::count, as the leaders know it.
  std::map<model::TableBucket, int64_t>* refills = nullptr;
};

// The offsets of each partition, in their order, as Admin::offsets() returns them. Partitions on servers that
// lack STROM_LIST_TABLE_OFFSETS, or with an unavailable bucket, are asked for one by one, each for at most
// `patience`. kPartitionNotExists if a partition was recreated. Afterwards, the connection's metadata has no
// earlier partition of the same name.
async::Task<Result<std::vector<PartitionOffsets>>> list_table_offsets(Connection& connection,
                                                                      model::TableId table,
                                                                      std::vector<ListedPartition> partitions,
                                                                      async::Duration patience,
                                                                      OffsetListing how = {});

}  // namespace strom::client
