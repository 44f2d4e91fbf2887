// Tells the restore of a copy from a restore in place, and keeps the copy away from the original's files. Any
// loop. Format: docs/formats/backup.md.
#pragma once

#include "base/options.h"
#include "server/backup/restore.h"

namespace strom::server::backup {

// Only the descriptors' index has this node. It holds the written_locations() of its cluster, one per line.
inline constexpr std::string_view kLocationsNode = "/strom/locations";

// Returns the directories and lake catalogs that a cluster with these options changes, starting with
// remote.data.dir. They contain no secrets.
std::vector<std::string> written_locations(const Options& options, const fs::FileSystem& files);

// Returns the remote directories that the restored cluster must not change, and records them in `nodes`.
// Without `take_over`, this also removes the dynamic options that lead to the original's files, and fails
// with kInvalidConfig if the request names a location of an original that may be in use. It changes no file.
async::Task<Result<std::vector<std::string>>> separate_from_original(fs::FileSystem& files,
                                                                     async::EventLoop& loop,
                                                                     const RestoreRequest& request,
                                                                     Nodes& nodes, Findings& findings);

}  // namespace strom::server::backup
