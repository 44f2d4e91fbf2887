// The rows that Strom reads for the query of a DirectPlan. Any thread except the connection's loop.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "sql/direct/direct_plan.h"
#include "sql/duckdb_scan.h"

namespace strom::sql {

inline constexpr std::string_view kStreamFunction = "strom_stream";

struct DirectStream {
  columnar::SchemaPtr schema;
  int64_t estimated_rows = 0;
  // Each call starts an independent scan of these columns of `schema`.
  std::function<Result<OpenScan>(const std::vector<size_t>& columns)> open;
};

// The source and the flag outlive the streams.
struct DirectContext {
  const scan::Source& source;
  const std::atomic<bool>& cancelled;
  std::shared_ptr<const DirectPlan> plan;
};

// The table's rows that are not in the branches.
DirectStream rest_stream(const DirectContext& context);

// Makes the parts of the plan's scan with these columns.
Result<std::unique_ptr<scan::ScanParts>> parts_for_columns(const DirectContext& context,
                                                           std::vector<std::string> columns, bool compact);
// Starts the jobs in order, a few at a time, and none after a failure. Returns the first error.
Status run_planning_jobs(const std::vector<std::function<Status()>>& jobs);

}  // namespace strom::sql
