// The cluster ID ties data directories and the remote directory to one metadata store. Table IDs count from 0
// in every cluster, so files of another cluster would be served, overwritten or deleted as this one's.
// Lives on: the home shard. Format: docs/formats/cluster-id.md.
#pragma once

#include <string>
#include <vector>

#include "fs/file_system.h"
#include "metastore/metastore.h"

namespace strom::server {

struct ClusterStorage {
  async::Runtime& runtime;
  fs::FileSystem& remote;
  std::vector<std::string> data_dirs;  // none for a coordinator
};

// Returns the ID in the metadata store, and creates one for a new cluster. kInvalidConfig, without changing
// anything: some storage belongs to another cluster. Storage that cannot be read is skipped.
async::Task<Result<std::string>> check_cluster_id(const ClusterStorage& storage, metastore::Metastore& store);

// Marks the storage that has no marker yet. Call it after check_cluster_id(), with the data directories
// locked. Failures are logged: a broken disk or an unreachable remote directory does not prevent startup.
async::Task<void> record_cluster_id(const ClusterStorage& storage, metastore::Metastore& store,
                                    std::string id);

// Whether this cluster has ever found or written its marker in `root`. Reads only the metadata store.
async::Task<Result<bool>> was_remote_root_marked(metastore::Metastore& store, std::string root);

// Succeeds if the remote directory has this cluster's marker, and marks one that never had it. A marker that
// has disappeared means that the directory is not mounted or was wiped. `root` selects a directory other than
// remote.root().
async::Task<Status> check_remote_root(fs::FileSystem& remote, metastore::Metastore& store,
                                      async::EventLoop& loop, const std::string& root = {});

}  // namespace strom::server
