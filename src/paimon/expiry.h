// Snapshot expiry and orphan cleanup. Both can be interrupted and run again. One thread at a time.
#pragma once

#include <set>

#include "paimon/table_directory.h"
#include "paimon/table_options.h"

namespace strom::paimon {

// See columnar::LakeTable. Returns the time before which another call would do nothing, unless the table or
// the arguments change. The snapshots up to `last_removal` do not count towards the minimum to retain.
Result<int64_t> expire_snapshots(TableDirectory& directory, const TableSchema& schema,
                                 const TableOptions& options, int64_t registered, int64_t last_removal);
Status remove_orphan_files(TableDirectory& directory, int64_t older_than_ms);

// Returns the names of a snapshot's index manifest and of its files of deletion vectors.
Result<std::set<std::string>> index_file_names(TableDirectory& directory, const Snapshot& snapshot);

// The tags of the table, and the snapshots and tags of its branches. They share its manifests and data files.
Result<std::vector<std::string>> tag_and_branch_paths(const TableDirectory& directory);

}  // namespace strom::paimon
