// Hands a command over to strom-lake, the executable that links Arrow, Parquet and DuckDB.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "cli/commands.h"

namespace strom::app {

// The arguments of this process, without the program's name.
std::vector<std::string> own_command_line();
// Replaces this process with `strom-lake ARGUMENTS`. Returns only if that fails.
Error exec_strom_lake(const std::vector<std::string>& arguments);
// Adds a subcommand that passes all its arguments, --help included, to the strom-lake command of that name.
Command add_strom_lake_command(CLI::App& app, const std::string& name, const std::string& description);

}  // namespace strom::app
