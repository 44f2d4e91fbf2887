// How a tablet server learns which rows the lake has. The coordinator pushes the offsets after each commit; a
// replica that has just been opened, or has missed a push, gets them from the metadata store here.
#pragma once

#include "async/scope.h"
#include "server/core/context.h"

namespace strom::server {

// Gives this server's replicas of a table the readable offsets of its latest lake snapshot. Any shard.
async::Task<Status> load_lake_offsets(const Services& services, model::TablePath path, model::TableId table);

// The lag of a bucket that this server leads; loads the offsets first if they are not known.
// kLakeStorageNotConfigured: the table's lake is not enabled. Any shard.
async::Task<Result<replica::LakeLag>> lake_lag_of(const Services& services, model::TableBucket bucket);

// Loads the offsets of replicas that lack them, now and then those of all, and keeps the age in
// LakeState::last_lag() current. Runs on the home shard until `scope` stops.
async::Task<void> follow_lake_offsets(const Services& services, async::TaskScope& scope);

}  // namespace strom::server
