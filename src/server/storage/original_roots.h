// The remote directories of the cluster from which this one was copied. Stored paths still lead there, and
// both clusters have the same ID, so only this list tells their files apart. Any thread. Format:
// docs/formats/backup.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "fs/file_system.h"

namespace strom::server {

// Returns the same text for the spellings of a file or directory, such as /a/./b and file:///a/b/.
std::string canonical_location(const fs::FileSystem& files, const std::string& uri);
// Returns whether `root`, which is not configured, is the remote.data.dir of a cluster from which this one
// was copied, rather than one from which it has moved. Restores of earlier releases did not record that.
async::Task<Result<bool>> looks_like_original(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                                              async::Deadline deadline);
// Returns the lines that are not empty.
std::vector<std::string> split_locations(std::string_view lines);

}  // namespace strom::server
