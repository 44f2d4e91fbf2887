// Commits a snapshot: writes its manifests and swaps the metadata (LAKE-1 to LAKE-4). One thread at a time.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "iceberg/files.h"
#include "iceberg/table_handle.h"

namespace strom::iceberg {

struct Changes {
  std::vector<FilePtr> added;
  std::vector<FilePtr> removed;
  bool is_compaction = false;  // the rows stay the same
};

struct PendingSnapshot {
  MetadataPtr base;  // that the changes were computed from
  Layout layout;
  Changes changes;
};

// As columnar::Transaction::commit; returns the metadata that has the snapshot. Tells `staged` what to keep.
struct Committed {
  int64_t snapshot = 0;
  MetadataPtr metadata;
};
Result<Committed> commit_snapshot(TableHandle& table, const PendingSnapshot& pending, StagedFiles& staged,
                                  const std::string& offsets_path);

}  // namespace strom::iceberg
