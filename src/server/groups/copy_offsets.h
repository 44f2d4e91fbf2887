// STROM_COPY_OFFSETS: stores the offsets that a mirror has read in its source, for many groups at once.
// Lives on: the shard of a connection. Format: docs/formats/consumer-groups.md.
#pragma once

#include "rpc/proto/copy_offsets.pb.h"
#include "server/groups/group_shard.h"

namespace strom::server {

// An unavailable coordinator fails only its own groups.
async::Task<Result<proto::CopyOffsetsResponse>> copy_group_offsets(GroupShard& shard,
                                                                   proto::CopyOffsetsRequest request,
                                                                   async::Deadline deadline);

}  // namespace strom::server
