// The schema registry's part of `strom cluster restore`. Lives on: one loop. Format:
// docs/formats/schema-registry.md.
#pragma once

#include "server/backup/restore.h"

namespace strom::server::backup {

// Brings `nodes` up to date with the registry's files below the remote directory `root`. Either may be the
// newer source.
async::Task<Status> merge_schema_copies(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                                        Nodes& nodes, Findings& findings);

}  // namespace strom::server::backup
