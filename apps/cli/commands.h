// The subcommands of the binary: one file each. Every function adds its command to the command line; what it
// returns is run when the user chose it, and gives the exit status.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>

namespace strom::app {

using Command = std::function<int()>;

Command add_database_command(CLI::App& app);
Command add_table_command(CLI::App& app);
Command add_partition_command(CLI::App& app);
Command add_user_command(CLI::App& app);
Command add_acl_command(CLI::App& app);
Command add_group_command(CLI::App& app);
Command add_lake_command(CLI::App& app);
Command add_append_command(CLI::App& app);
Command add_upsert_command(CLI::App& app);
Command add_delete_command(CLI::App& app);
Command add_lookup_command(CLI::App& app);
Command add_scan_command(CLI::App& app);

// A command that only has commands below it: runs the one that was chosen.
inline Command choose(std::vector<std::pair<CLI::App*, Command>> commands) {
  return [commands = std::move(commands)] {
    for (const auto& [app, command] : commands) {
      if (app->parsed()) return command();
    }
    return 1;
  };
}

}  // namespace strom::app
