// A restore sees only the disks of its own machine. So a tablet server that starts after one adds the tables,
// partitions, schemas and replicas of its spool to the metadata, and the coordinator loads its state again.
// Lives on: the home shard. Format: docs/formats/backup.md.
#pragma once

#include "log/data_directories.h"
#include "metastore/metastore.h"
#include "server/cluster/cluster_id.h"

namespace strom::server::backup {

// It must precede the search for orphaned logs. kLogStorage: the restored cluster has given the name or the
// ID of a local log's table to another.
async::Task<Status> adopt_spool(const ClusterStorage& storage, const log::DataDirectories& directories,
                                metastore::Metastore& store, std::string cluster);

}  // namespace strom::server::backup
