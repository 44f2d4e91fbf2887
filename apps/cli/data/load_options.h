// The flags of the commands that load files.
#pragma once

#include <CLI/CLI.hpp>

#include "load/input_file.h"

namespace strom::app {

// The options of FileArguments. `columns` says, for the help, which columns a CSV file without a header has.
void add_file_options(CLI::App& command, load::FileArguments& arguments, const std::string& columns);

// Adds --evolve. Call it after add_file_options().
void add_evolve_option(CLI::App& command, load::FileArguments& arguments);

// Adds the positional arguments that name files, directories and globs.
void add_path_arguments(CLI::App& command, std::vector<std::string>& paths);
// A shell expands `--from *.csv` into one value of the option, followed by positional arguments. Returns both
// in the order given. Call it from the command's callback: a positional before the option is a usage error.
std::vector<std::string> paths_of_option(const CLI::App& command, const CLI::Option* option,
                                         const CLI::Option* positional);

}  // namespace strom::app
