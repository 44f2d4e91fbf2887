// The subcommands of the binary: one file each. Every function adds its command to the command line; what it
// returns is run when the user chose it, and gives the exit status.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>

namespace strom::app {

using Command = std::function<int()>;

Command add_server_command(CLI::App& app);
Command add_coordinator_command(CLI::App& app);
Command add_tablet_command(CLI::App& app);
Command add_config_command(CLI::App& app);
Command add_dump_command(CLI::App& app);
Command add_version_command(CLI::App& app);
Command add_cluster_command(CLI::App& app);
Command add_doctor_command(CLI::App& app);
Command add_completion_command(CLI::App& app);
Command add_metadata_command(CLI::App& app);
Command add_migrate_command(CLI::App& app);
Command add_database_command(CLI::App& app);
Command add_table_command(CLI::App& app);
Command add_partition_command(CLI::App& app);
Command add_user_command(CLI::App& app);
Command add_acl_command(CLI::App& app);
Command add_lake_command(CLI::App& app);
Command add_append_command(CLI::App& app);
Command add_upsert_command(CLI::App& app);
Command add_delete_command(CLI::App& app);
Command add_lookup_command(CLI::App& app);
Command add_scan_command(CLI::App& app);
Command add_bench_command(CLI::App& app);
Command add_proxy_command(CLI::App& app);

// Below `strom cluster`.
std::pair<CLI::App*, Command> add_rebalance_command(CLI::App& cluster);
std::pair<CLI::App*, Command> add_tag_command(CLI::App& cluster);
std::pair<CLI::App*, Command> add_elect_command(CLI::App& cluster);
std::pair<CLI::App*, Command> add_drill_command(CLI::App& cluster);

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
