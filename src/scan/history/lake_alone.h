// Reads a table's lake table without its logs, so no bucket needs a leader. The server must confirm READ on
// the table first. Blocks; any thread except the connection's loop.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "lake/snapshot_summary.h"
#include "scan/scan_plan.h"

namespace strom::scan {

struct LakeSnapshotList {
  std::vector<lake::SnapshotSummary> snapshots;  // oldest first
  std::optional<int64_t> registered;             // the one that queries continue with the log
};

// Returns the snapshots that ScanRequest::lake_snapshot accepts. kLakeStorageNotConfigured without a lake.
Result<LakeSnapshotList> list_lake_snapshots(const Source& source, const model::TableInfo& table);

// Plans a request with `lake_only` or `lake_snapshot`. A table that was never tiered has no rows.
Result<std::shared_ptr<ScanPlan>> plan_lake_alone(const ScanParts& parts);

}  // namespace strom::scan
