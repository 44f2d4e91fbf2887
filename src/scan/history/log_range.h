// Plans a scan of the records of a log or changelog that were committed within a range of time. Blocks; any
// thread except the connection's loop.
#pragma once

#include <memory>

#include "scan/scan_plan.h"

namespace strom::scan {

// The range is the intersection of ScanRequest::timestamps, `from` and `as_of_ms`. A log table as of a time
// must have every row that it had then; otherwise kInvalidTimestamp names the earliest possible time.
Result<std::shared_ptr<ScanPlan>> plan_log_range(const ScanParts& parts);

}  // namespace strom::scan
