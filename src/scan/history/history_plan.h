// Chooses the planner for a scan of the past: a time, a range of time, or the lake alone. Blocks; any thread
// except the connection's loop. docs/reference/sql.md is the manual.
#pragma once

#include <memory>

#include "scan/scan_plan.h"

namespace strom::scan {

// Whether the request needs plan_history() instead of plan_scan().
bool reads_history(const ScanRequest& request);
// kInvalidConfig for options that contradict each other.
Result<std::shared_ptr<ScanPlan>> plan_history(const ScanParts& parts);

}  // namespace strom::scan
