// The health issues of a tablet server's buckets that have lost files in remote storage, or cannot be
// compacted there. Runs on: the home shard.
#pragma once

#include <vector>

#include "rpc/proto/status.pb.h"
#include "server/storage/kv_snapshots.h"

namespace strom::server {

// Names the first 20 buckets of each kind, and counts the others.
async::Task<void> add_remote_loss_issues(const Services& services, std::vector<KvSnapshots::Lost> snapshots,
                                         proto::PbServerStatus& status);

}  // namespace strom::server
