// Finds the programs that are installed with Strom. Any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace strom::process {

// Looks beside this executable and then on PATH.
std::optional<std::string> find_program(std::string_view name);

}  // namespace strom::process
