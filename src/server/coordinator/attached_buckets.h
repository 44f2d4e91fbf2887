// How far the buckets of an undrop or an undo are from serving. Only a replica that opens its log can tell
// whether that is complete (INV-13). Lives on: the home shard.
#pragma once

#include <vector>

#include "coordinator/coordinator.h"

namespace strom::server {

inline constexpr async::Duration kAttachedLeadersWithin = std::chrono::seconds(10);
inline constexpr async::Duration kAttachedLeadersPoll = std::chrono::milliseconds(20);

struct AttachedBuckets {
  int32_t opening = 0;
  int32_t away = 0;                      // They wait for a server.
  std::vector<model::TableBucket> lost;  // No replica can have all their rows.

  int32_t leaderless() const { return opening + away + static_cast<int32_t>(lost.size()); }
};

// Surveys all buckets of the table, or only those of these partitions.
AttachedBuckets survey_buckets(const coordinator::Coordinator& active, const coordinator::TableState& table,
                               const std::set<model::PartitionId>* partitions = nullptr);

}  // namespace strom::server
