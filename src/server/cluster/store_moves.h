// Keeps servers off a metadata store that their cluster has left. Lives on: the home shard. Format:
// docs/formats/cluster-id.md.
#pragma once

#include "async/scope.h"
#include "model/store_generation.h"
#include "server/cluster/cluster_id.h"

namespace strom::server {

class StoreCheck;

async::Task<Result<model::StoreGeneration>> read_store_generation(metastore::Metastore& store);
std::string moved_store_message();

// Returns the store's generation, or kInvalidConfig if a directory records one that supersedes it.
// Directories that cannot be read are skipped.
async::Task<Result<model::StoreGeneration>> check_store_generation(const ClusterStorage& storage,
                                                                   metastore::Metastore& store);
// Records the generation in the directories that have a cluster marker. Failures are logged.
async::Task<void> record_store_generation(const ClusterStorage& storage, model::StoreGeneration generation);

// Passes the remote directory's generation to `check` until the scope stops, because this server may have
// started before any server of the new store.
async::Task<void> watch_store_generation(fs::FileSystem& remote, StoreCheck& check, async::TaskScope& scope);

}  // namespace strom::server
