// Faults of Fluss's Flink connector 0.9.1 that a lake table is exposed to, and limits of its format. Pure.
// Listed in docs/reference/compat.md.
#pragma once

#include <string>
#include <vector>

#include "model/table_descriptor.h"

namespace strom::model {

// One sentence per fault; none for a table whose lake is not enabled.
std::vector<std::string> connector_warnings(const TableDescriptor& table);

}  // namespace strom::model
