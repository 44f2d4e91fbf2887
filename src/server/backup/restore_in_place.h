// The part of a restore that makes a copy by other tools name its own directories. Nothing here changes a
// file, or reads one of the original. Lives on: one loop. Format: docs/formats/backup.md.
#pragma once

#include "server/backup/restore.h"

namespace strom::server::backup {

// Points all nodes at the remote directories of `request` that have their files. `originals` are the
// locations that the restored cluster must not use.
async::Task<Status> rebase_in_place(fs::FileSystem& files, async::EventLoop& loop,
                                    const RestoreRequest& request, const std::vector<std::string>& originals,
                                    Nodes& nodes);

// Returns the new content, by URI, of the documents of KV snapshots that name another directory than their
// own.
async::Task<Result<Documents>> rebase_snapshot_documents(fs::FileSystem& files, async::EventLoop& loop,
                                                         const Nodes& nodes);

}  // namespace strom::server::backup
