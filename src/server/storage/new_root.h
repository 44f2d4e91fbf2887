// Tells a mistyped remote.data.dir from one to which the files were moved. Lives on: the home shard.
#pragma once

#include "fs/file_system.h"
#include "metastore/metastore.h"

namespace strom::server {

// Fails with kInvalidConfig if the cluster has never used `remote.root()`, and has write-ahead logs that are
// not there. All other files can be read where they are. A store that cannot be read passes.
async::Task<Status> check_new_root(fs::FileSystem& remote, metastore::Metastore& store,
                                   async::EventLoop& loop);

}  // namespace strom::server
