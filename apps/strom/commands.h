// The subcommands that only `strom` has, one file each. cli/commands.h has the others.
#pragma once

#include "cli/commands.h"

namespace strom::app {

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
Command add_bench_command(CLI::App& app);
Command add_proxy_command(CLI::App& app);
Command add_demo_command(CLI::App& app);

// Below `strom cluster`.
std::pair<CLI::App*, Command> add_rebalance_command(CLI::App& cluster);
std::pair<CLI::App*, Command> add_tag_command(CLI::App& cluster);
std::pair<CLI::App*, Command> add_elect_command(CLI::App& cluster);
std::pair<CLI::App*, Command> add_drill_command(CLI::App& cluster);

}  // namespace strom::app
