// The steps of `cluster restore --from` that concern the whole cluster. Lives on: one loop. Format:
// docs/formats/backup.md. Fluss has no counterpart.
//     find_attempt -> check_target -> verify the copy -> claim_target -> write the files -> plan_restore
#pragma once

#include "base/remote_dirs.h"
#include "server/backup/restore_files.h"

namespace strom::server::backup {

// A restore from a copy records this in remote.data.dir before anything else, so that it can be resumed.
struct RestoreAttempt {
  std::string cluster;  // the new one
  std::string original;
  model::Timestamp checkpoint;
  bool marks_losses = true;  // Release 0.4 does not record a salvage in the lake nodes.
};

async::Task<Result<std::optional<RestoreAttempt>>> find_attempt(fs::FileSystem& files,
                                                                async::EventLoop& loop);

// Fails with kInvalidConfig if remote.data.dir holds an attempt on which no cluster has run. For callers that
// have found no metadata and no used data directory.
async::Task<Status> check_no_unfinished_attempt(fs::FileSystem& files, async::EventLoop& loop);

// Fails with kInvalidConfig unless the directories of `request` and the store's `existing` nodes are empty or
// hold only what this attempt has written, and none of them is inside the copy. Only reads.
async::Task<Status> check_target(fs::FileSystem& files, async::EventLoop& loop, const RestoreRequest& request,
                                 const Nodes& existing, RestoreAttempt attempt, std::string copy_root);
// Records the attempt, and marks the remote directories, so that no server starts on them.
async::Task<Status> claim_target(fs::FileSystem& files, async::EventLoop& loop, const RestoreRequest& request,
                                 RestoreAttempt attempt);

// Adds all tables and producers of `checkpoint` to `tables`, and returns the metadata of the new cluster, for
// plan_restore(). Tables are spread over `roots` by their weights.
Result<Nodes> rebase_cluster(const backup_copy::Checkpoint& checkpoint, const RestoreRequest& request,
                             const std::vector<RemoteDir>& roots, const std::string& cluster,
                             CopiedTables& tables, std::vector<std::string>& warnings);

}  // namespace strom::server::backup
