// Tells a columnar::ScanPrefetcher which files and columns a plan will read. Any thread.
#pragma once

#include <vector>

#include "scan/scan_plan.h"

namespace strom::scan {

// Gives the plan a prefetcher if it reads a lake on S3. `steps` are in the order of the plan's parts.
void prefetch_steps(ScanPlan& plan, const std::vector<PlanStep>& steps, const ScanParts& parts);

}  // namespace strom::scan
