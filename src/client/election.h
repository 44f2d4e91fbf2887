// An operator's election together with what it gives up. For Strom servers only. Lives on: the connection's
// loop.
#pragma once

#include <optional>

#include "client/admin.h"

namespace strom::client {

struct Election {
  model::ServerId leader;
  // With accept_loss: the committed offsets that the replicas had recorded. Servers of an earlier version
  // report none.
  model::Offset recorded_start{0};
  std::optional<model::Offset> recorded_end = std::nullopt;
  bool recorded_exactly = false;  // otherwise, rows past recorded_end may have been acknowledged
};

// As Admin::elect_leader().
async::Task<Result<Election>> elect(Connection& connection, model::TableBucket bucket, ElectLeader options,
                                    async::Deadline deadline);

struct Elections {
  int64_t elected_buckets = 0;
  int64_t waiting_buckets = 0;  // They wait for other servers, or have an incomplete log.
};

// Holds the elections that wait only for these servers, as after a restore, and so gives up the rows that
// only they have. A coordinator of an earlier release reports an unknown bucket.
async::Task<Result<Elections>> elect_without(Connection& connection, std::vector<model::ServerId> servers,
                                             async::Deadline deadline);

enum class LeaderOffset : int32_t {
  kLogStart = 0,
  kEpochStart = 3,  // where the log ended when this leader took over
};

// Asks the bucket's current leader once.
async::Task<Result<model::Offset>> leader_offset(Connection& connection, model::PhysicalTablePath path,
                                                 model::BucketId bucket, LeaderOffset which,
                                                 async::Deadline deadline);

}  // namespace strom::client
