// Where a copy of the backup may be stored. Any thread.
#pragma once

#include "base/options.h"
#include "fs/file_system.h"

namespace strom::server::backup {

// Returns the warehouses that are directories, in the form of FileSystem::root().
std::vector<std::string> warehouse_roots(const Options& options, const fs::FileSystem& files);

// Returns the directory of a backup_copy::Address in normal form. Fails with kInvalidConfig if it overlaps a
// directory of the cluster, or if strom.backup.dir is not set.
Result<std::string> copy_destination(std::string_view address, const Options& options,
                                     const fs::FileSystem& files);

}  // namespace strom::server::backup
