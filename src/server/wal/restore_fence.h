// Keeps a cluster that a restore has replaced from releasing files that the restored one needs. A restore
// records itself before it reads the store, so it finds all files that were written before a check passed.
// Format: docs/formats/wal.md. Fluss has no counterpart.
#pragma once

#include "remote/wal/stream.h"
#include "server/core/context.h"

namespace strom::server {

// Fails with kStorage if a restore has superseded the coordinator of that epoch.
async::Task<Status> check_restore_fence(remote::wal::Store store, model::CoordinatorEpoch epoch);

// To be called before a manifest or KV snapshot is committed, which releases its predecessor. It checks only
// diskless buckets. Its errors leave the outcome open, so the leader keeps the new files too. Any shard.
async::Task<Status> check_may_replace_files(const Services& services, model::TableBucket bucket);

}  // namespace strom::server
