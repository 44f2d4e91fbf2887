// Checks that many files of a Store exist, with one listing per directory. Any thread except an event loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lake/store.h"

namespace strom::lake {

struct SnapshotFile {
  std::string path;
  std::optional<int64_t> bytes = std::nullopt;
};

// Returns kLakeSnapshotNotExist, naming the file, if one of a snapshot's files does not exist or has another
// size.
Status check_snapshot_files(Store& store, const std::vector<SnapshotFile>& files);

}  // namespace strom::lake
