// Plans a scan of the rows that a primary-key table had at ScanRequest::as_of_ms. Each bucket is replayed
// from the base that is the fewest changes away. Blocks; any thread except the connection's loop.
#pragma once

#include <memory>

#include "scan/scan_plan.h"

namespace strom::scan {

// kInvalidTimestamp names the earliest possible time if a wanted bucket cannot be reconstructed.
Result<std::shared_ptr<ScanPlan>> plan_rows_as_of(const ScanParts& parts);

}  // namespace strom::scan
