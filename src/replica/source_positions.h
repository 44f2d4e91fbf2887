// Reads the source positions of a replica, makes them durable, and stores them in KV snapshots. Lives on: the
// bucket's shard. Format: docs/formats/source-positions.md. Fluss has no counterpart.
#pragma once

#include <memory>
#include <string>

#include "replica/replica.h"

namespace strom::replica {

struct SourcesAt {
  log::SourceState sources;
  model::Offset offset;
};

// Returns the positions at the leader's present log end, once that is committed, so that no clean failover
// takes them back. kNotLeaderOrFollower, kRequestTimeOut.
async::Task<Result<SourcesAt>> committed_sources(std::shared_ptr<Replica> replica, async::Instant deadline);

// Fsyncs the log of a leader or an in-sync follower. kNotLeaderOrFollower unless the replica stays in `epoch`
// and has the log up to `end`.
async::Task<Status> fsync_in_epoch(std::shared_ptr<Replica> replica, model::LeaderEpoch epoch,
                                   model::Offset end);

// Writes a checkpoint of the leader's KV store into `directory`, with the source positions at its offset.
async::Task<Result<kv::StateMark>> checkpoint_with_sources(std::shared_ptr<Replica> replica,
                                                           std::string directory);

// Returns the writer snapshot in a downloaded KV snapshot, or an empty string if it has none. Blocks.
Result<std::string> read_checkpoint_sources(async::Disk& disk, const std::string& directory);

}  // namespace strom::replica
