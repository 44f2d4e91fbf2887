// Checks that many files of a Store exist, with one listing per directory. Any thread except an event loop.
#pragma once

#include <string>
#include <vector>

#include "lake/store.h"

namespace strom::lake {

// Returns kLakeSnapshotNotExist, naming the file, if one of a snapshot's files does not exist.
Status check_snapshot_files(Store& store, const std::vector<std::string>& paths);

}  // namespace strom::lake
