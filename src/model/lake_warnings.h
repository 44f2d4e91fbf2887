// Faults of Fluss's Flink and Spark connectors that a lake table is exposed to, and limits of its format.
// Pure. Listed in docs/reference/compat.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/table_descriptor.h"
#include "model/table_options.h"

namespace strom::model {

// Returns a warning if the table's lake keeps fewer digits of the column's times than the servers do.
std::optional<std::string> lake_precision_warning(const TableOptions& options, std::string_view column,
                                                  const DataType& type);

// One sentence per fault; none for a table whose lake is not enabled.
std::vector<std::string> connector_warnings(const TableDescriptor& table);

}  // namespace strom::model
