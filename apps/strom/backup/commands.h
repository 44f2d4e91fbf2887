// The commands of online backup.
#pragma once

#include "cli/commands.h"

namespace strom::app {

Command add_backup_command(CLI::App& app);
// Below `strom cluster`.
std::pair<CLI::App*, Command> add_restore_command(CLI::App& cluster);
std::pair<CLI::App*, Command> add_list_copy_command(CLI::App& backup);
std::pair<CLI::App*, Command> add_verify_copy_command(CLI::App& backup);
// Adds `restore` to `strom table`, whose other subcommands `others` runs.
Command with_table_restore(CLI::App& app, Command others);

}  // namespace strom::app
