// After a restore, the first coordinator of each bucket of the group table moves the offsets that are past
// the restored end of their log back to it, before it serves a request. Format: docs/formats/backup.md.
#pragma once

#include "coordinator/restored_ends.h"
#include "server/groups/group_shard.h"

namespace strom::server {

// Changes `rows`, and returns those that have changed. A group with such an offset loses its members, so that
// consumers which have kept running fetch their offsets again. Offsets that were committed well after the
// time `restored` stay.
std::vector<kafka::GroupRow> clamp_group_rows(std::vector<kafka::GroupRow>& rows,
                                              const coordinator::RestoredEnds& ends,
                                              model::Timestamp restored, model::Timestamp now);

// Returns `store` with a load() that clamps. On the bucket's shard.
std::unique_ptr<GroupStore> with_clamped_offsets(std::unique_ptr<GroupStore> store, GroupShard& shard,
                                                 model::BucketId bucket);

// Loads the groups without waiting for a request, so that the next backup has the clamped offsets. Returns
// when all buckets are clamped. On the home shard.
async::Task<void> clamp_restored_groups(GroupShard& shard);

}  // namespace strom::server
