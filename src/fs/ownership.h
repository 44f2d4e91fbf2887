// Finds directories in which root would leave files that their owner cannot use. Blocks on the real disk.
#pragma once

#include <string>
#include <vector>

namespace strom::fs {

// If the process runs as root, returns a warning with a remedy for each location that is another user's local
// directory or will be created in one, unless an earlier remedy covers it. It is no error: a container's root
// often uses such a directory.
std::vector<std::string> ownership_warnings(const std::vector<std::string>& locations);

}  // namespace strom::fs
