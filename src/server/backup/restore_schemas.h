// The schema registry's part of `strom cluster restore`. Lives on: one loop. Format:
// docs/formats/schema-registry.md.
#pragma once

#include "server/backup/restore.h"

namespace strom::server::schemas {

// Brings `nodes` up to date with the registry's files below the remote directory `root`. Either may be the
// newer source.
async::Task<Status> merge_remote_copies(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                                        backup::Nodes& nodes, backup::Findings& findings);

}  // namespace strom::server::schemas
