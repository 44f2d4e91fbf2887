// The remote directories of the cluster from which this one was copied. Stored paths still lead there, and
// both clusters have the same ID, so only this list tells their files apart. Any thread. Format:
// docs/formats/backup.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "fs/file_system.h"

namespace strom::server {

// It holds one canonical location per line. Only a restore writes it.
inline constexpr std::string_view kOriginalRootsNode = "/strom/original_roots";

// Returns the same text for the spellings of a file or directory, such as /a/./b and file:///a/b/.
std::string canonical_location(const fs::FileSystem& files, const std::string& uri);
// Returns the lines that are not empty.
std::vector<std::string> split_locations(std::string_view lines);

}  // namespace strom::server
