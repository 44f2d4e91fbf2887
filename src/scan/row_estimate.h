// Estimates a table's rows for DuckDB's join order. Blocks; any thread except the connection's loop.
#pragma once

#include <optional>

#include "model/table_info.h"
#include "scan/source.h"

namespace strom::scan {

// The rows of the lake snapshot, if there is a readable one, plus the log records that it lacks. Nullopt if
// neither is known: errors are left to the scan, which may not need the part that failed.
std::optional<int64_t> estimate_table_rows(const Source& source, const model::TableInfo& table);

}  // namespace strom::scan
