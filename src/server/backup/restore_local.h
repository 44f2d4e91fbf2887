// The part of a restore that compares the logs on this machine with the restored tables. Only reads; any
// loop.
#pragma once

#include "server/backup/restore.h"

namespace strom::server::backup {

// Finds the logs of tables and partitions that no descriptor names. A standalone server's partition is added
// to `nodes`, since its directory says all about it. The others become warnings.
async::Task<Status> adopt_local_logs(fs::FileSystem& files, async::EventLoop& loop,
                                     const RestoreRequest& request, Nodes& nodes, Findings& findings);

}  // namespace strom::server::backup
