// What a scan does about its table's refill (model/refill.h), so that it returns all old or all new rows
// (REP-2). Calls block; any thread except the connection's loop. Rationale: docs/decisions/0121-refills.md.
#pragma once

#include "scan/scan_plan.h"
#include "scan/table_listing.h"

namespace strom::scan {

// Returns whether the scan takes the rows of the refill's scope from the successor, if there is one.
bool skips_refilled_buckets(const ScanRequest& request);
// Returns whether the snapshot still has the old rows of the refill's scope, which no changelog deletes.
bool has_replaced_rows(const model::TableInfo& table, const model::LakeRecord& snapshot);

// It precedes planning. If nothing has the scan's rows during this step of the refill, it waits for a later
// one, and then fails as check_not_refilled() does.
Status await_readable_refill(const ScanParts& parts);
// Fails, and loses the cut, if a refill was decided after the request's table was described. `buckets` are
// those that were just listed; without any, it asks for the table.
Status check_not_refilled(const ScanParts& parts, const std::vector<tier::SourceBucket>& buckets);
// Does the same after a read of these KV stores, unless their changelog takes the rows back to the cut.
Status check_stores_not_refilled(const ScanParts& parts, const std::vector<tier::SourceBucket>& buckets);
// Refuses to read a time at which the table had neither its old nor its new rows.
Status check_time_is_outside_refills(const ScanParts& parts);
// Loses the cut if the refill has taken a step since.
Status fix_refill_time(const ScanParts& parts);
// Returns the error for a scan whose table has had a refill since it was described.
Error refilled_since(const ScanParts& parts);

// Returns the steps that read the successor.
Result<std::vector<PlanStep>> successor_steps(const ScanParts& parts);

// Waits while `is_busy` holds for the table's refill, at most for the source's timeout.
Status await_refill(const Source& source, const model::TableInfo& table,
                    const std::function<bool(const model::Refill&)>& is_busy,
                    const std::function<Status()>& keep_going);

}  // namespace strom::scan
