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
Command add_transaction_command(CLI::App& app);
Command add_statement_command(CLI::App& app);
Command add_lake_command(CLI::App& app);
Command add_append_command(CLI::App& app);
Command add_upsert_command(CLI::App& app);
Command add_delete_command(CLI::App& app);
Command add_lookup_command(CLI::App& app);
Command add_scan_command(CLI::App& app);

// Adds an option that takes one value each time it is given, so that positional arguments may follow it.
template <class T>
CLI::Option* add_repeated(CLI::App& command, std::string name, std::vector<T>& values,
                          std::string help = "") {
  return command.add_option(std::move(name), values, std::move(help))->allow_extra_args(false);
}

// Adds such an option whose value is a comma-separated list.
template <class T>
CLI::Option* add_list(CLI::App& command, std::string name, std::vector<T>& values, std::string help = "") {
  return add_repeated(command, std::move(name), values, std::move(help))->delimiter(',');
}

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
