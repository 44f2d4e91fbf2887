// The source positions of a partition, or of a single bucket. Internal to src/client. Lives on: the
// connection's loop.
#pragma once

#include <optional>

#include "client/metadata.h"
#include "client/source_positions.h"

namespace strom::client {

// A table without partitions, or one partition. The IDs tell it from a later one of the same name.
struct SourceTarget {
  model::PhysicalTablePath path;
  model::TableId table;
  std::optional<model::PartitionId> partition = std::nullopt;

  // kPartitionNotExists if the placement is that of another partition.
  Status check(const Placement& placement) const;
};

// Works as read_source_positions() does.
async::Task<Result<TablePositions>> read_target_positions(Connection& connection, SourceTarget target,
                                                          PositionDurability durability,
                                                          async::Deadline deadline);

// The same with kReplicated, which does not depend on the other buckets.
async::Task<Result<BucketSources>> read_bucket_positions(Connection& connection, SourceTarget target,
                                                         model::BucketId bucket, async::Deadline deadline);

}  // namespace strom::client
