// The message for a command line that cannot be parsed.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace strom::app {

// Names the first unknown command, option or argument, and suggests the nearest valid one. Other errors keep
// the text of CLI11. Pass this function to CLI::App::failure_message() of the root command.
std::string usage_error_message(const CLI::App* root, const CLI::Error& error);

}  // namespace strom::app
