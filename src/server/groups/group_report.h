// Describes consumer groups and their lag, for Strom's own requests and for the metrics.
#pragma once

#include "rpc/proto/groups.pb.h"
#include "server/groups/group_shard.h"

namespace strom::server {

// Returns an existing group with its offsets, but without members, names and lag. Runs on the coordinator's
// shard.
proto::PbGroup report_offsets(const kafka::GroupSet& groups, const std::string& id,
                              model::ServerId coordinator);
void report_members(const kafka::GroupSet::Entry& entry, proto::PbGroup& group);

// Adds the names, log ranges and lag to the offsets of `groups`, and removes those of dropped tables and
// partitions. A leader that does not respond within 1.5 s leaves the lag of its tables unset.
async::Task<void> add_lag(GroupShard& shard, std::span<proto::PbGroup> groups, async::Deadline deadline);

// Returns up to `limit` groups of a bucket that this server leads, with their lag per table but without
// single offsets. Errors of coordinate().
async::Task<Result<std::vector<proto::PbGroup>>> summarize_groups(GroupShard& shard,
                                                                  model::TableBucket bucket, size_t limit,
                                                                  async::Deadline deadline);

}  // namespace strom::server
