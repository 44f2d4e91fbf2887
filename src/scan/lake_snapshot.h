// Which lake snapshot a scan reads, and whether it can do without one (LAKE-11). Blocks; any thread except
// the connection's loop.
#pragma once

#include <optional>
#include <vector>

#include "model/lake_lineage.h"
#include "scan/scan_plan.h"

namespace strom::scan {

// The registration that a scan would use now, if any. It has a snapshot.
Result<std::optional<model::LakeRecord>> usable_snapshot(const ScanParts& parts);

// Opens the lake table in `plan`, and returns the splits of the registered snapshot. Nullopt, after a
// warning, if they cannot be read but the servers have every row. kLakeSnapshotNotExist if a later one was
// registered. `ranges` rule out files in addition to the scan's filter.
Result<std::optional<std::vector<columnar::Split>>> open_lake_snapshot(
    const ScanParts& parts, const model::LakeRecord& record, ScanPlan& plan,
    const std::vector<columnar::ColumnRange>& ranges = {});

}  // namespace strom::scan
