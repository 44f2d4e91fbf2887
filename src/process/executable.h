// Finds strom-lake, the executable that links Arrow, Parquet and DuckDB. Any thread.
#pragma once

#include <string>

#include "base/result.h"

namespace strom::process {

// Returns `configured` unless it is empty. Otherwise looks beside this executable and then on PATH; the error
// says where it looked.
Result<std::string> find_strom_lake(const std::string& configured = "");

}  // namespace strom::process
