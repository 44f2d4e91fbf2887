// The part of a restore that rewrites the nodes of tables and buckets. Lives on: one loop.
#pragma once

#include "model/assignment.h"
#include "server/backup/descriptor_files.h"
#include "server/backup/restore.h"
#include "server/backup/restore_wal.h"

namespace strom::server::backup {

// Epochs jump by this much, past those that were issued after the sources were written.
inline constexpr int32_t kEpochMargin = 10'000;

// The restore may have counted from an epoch before `earlier`.
inline bool has_restore_between(int32_t earlier, int32_t later) {
  return later - earlier >= kEpochMargin / 2;
}

// These read and write the assignment of a table or partition. Without that node, it has no buckets.
Result<model::BucketAssignments> assignment_in(const Nodes& nodes, Subject subject);
void set_assignment(Nodes& nodes, Subject subject, model::TableId table, model::BucketAssignments buckets);

// Returns the replicas of each bucket on `servers`. Replicas that are there already stay, and each of the
// others moves to the least loaded server that has none, if there is one. `load` counts replicas by server.
model::BucketAssignments reassign(model::BucketAssignments buckets,
                                  const std::vector<model::ServerId>& servers,
                                  std::map<model::ServerId, int64_t>& load);

// Gives each bucket of `nodes` the newest remote files and a leaderless state, raises the counters that
// tablet servers may have advanced, and removes the assignments of dropped tables.
async::Task<Result<std::vector<RestoredTable>>> restore_tables(fs::FileSystem& files, async::EventLoop& loop,
                                                               const RestoreRequest& request,
                                                               const WalSurvey& wal, Nodes& nodes,
                                                               Findings& findings);

}  // namespace strom::server::backup
