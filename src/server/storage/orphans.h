// Orphans: logs in the data directory that no table of the metadata has. A start compares the two before
// anything new is made:
//   its table or partition was dropped: the log is set aside, and removed strom.orphans.keep-time later
//   its id was never given to any: the metadata are older than the data, or lost. The start is refused, since
//   new tables would get the same ids, and with them these logs.
// Lives on: the home shard. Upstream deletes such logs when it loads them (LogManager).
#pragma once

#include "log/log_directory.h"
#include "metastore/metastore.h"

namespace strom::server {

// The error says what to do.
async::Task<Status> set_orphans_aside(log::LogDirectory& directory, metastore::Metastore& store,
                                      async::EventLoop& loop);

}  // namespace strom::server
