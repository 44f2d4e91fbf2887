// The subcommands of `strom metadata` that run and administer etcd.
#pragma once

#include "base/options.h"
#include "cli/commands.h"

namespace strom::app {

std::pair<CLI::App*, Command> add_serve_command(CLI::App& metadata);
std::pair<CLI::App*, Command> add_member_command(CLI::App& metadata);
std::pair<CLI::App*, Command> add_compact_command(CLI::App& metadata);

struct StoreSettings {
  std::vector<std::string> configs;
  std::vector<std::string> overrides;
};
// Adds --config and -D.
void add_store_settings(CLI::App& command, StoreSettings& settings);
// Returns only the options of the stores and the log. The others may be invalid without a server's own -D
// options.
Result<Options> read_store_options(const StoreSettings& settings);

}  // namespace strom::app
