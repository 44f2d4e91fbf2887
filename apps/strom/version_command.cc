#include <fmt/format.h>

#include "cli/version.h"
#include "strom/commands.h"

namespace strom::app {

Command add_version_command(CLI::App& app) {
  app.add_subcommand("version", "Print the version.");
  return [] {
    fmt::print("{}\n", version_line("strom"));
    return 0;
  };
}

}  // namespace strom::app
