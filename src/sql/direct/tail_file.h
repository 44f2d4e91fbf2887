// Copies the rest of a DirectPlan, usually the log's tail, into one more file of its only branch. The query
// then has no union, through which DuckDB neither skips row groups for ORDER BY … LIMIT nor defers reading
// the other columns. Blocks; any thread except the connection's loop.
#pragma once

#include <memory>
#include <string>

#include "columnar/scratch_parquet.h"
#include "sql/direct/direct_streams.h"

namespace strom::sql {

// Whether the plan has one branch, whose layout can hold the rest, and the copy is cheap beside the scan.
bool may_copy_tail(const DirectPlan& plan);

// Sets the branch's `tail_path` if there are rows, and clears the rest. The result must live while the query
// runs. After a failure, such as a full disk, the plan is unchanged.
Result<std::shared_ptr<const columnar::ScratchParquet>> copy_tail(const DirectContext& context,
                                                                  DirectPlan& plan, std::string path);

}  // namespace strom::sql
