// The rows that Strom supplies to the query of a DirectPlan. Any thread except the connection's loop.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "sql/direct/direct_plan.h"
#include "sql/duckdb_scan.h"

namespace strom::sql {

struct DirectStream {
  columnar::SchemaPtr schema;
  int64_t estimated_rows = 0;
  // Each call starts an independent scan of these columns of `schema`.
  std::function<Result<OpenScan>(const std::vector<size_t>& columns)> open;
};

// The source and the flag outlive the streams.
struct DirectContext {
  const query::Source& source;
  const std::atomic<bool>& cancelled;
  std::shared_ptr<const DirectPlan> plan;
};

// The table's rows that are not in the branches.
DirectStream rest_stream(const DirectContext& context);
// The group, as an INTEGER, and the bucket-local key of each record that overrides rows of the branch.
DirectStream key_stream(const DirectContext& context, const FileBranch& branch);
// The index in the branch and the position, both BIGINT, of each deleted row of the branch's files.
DirectStream position_stream(const DirectContext& context, const FileBranch& branch);

}  // namespace strom::sql
