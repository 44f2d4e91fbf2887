// `strom table undo`. Written down in docs/guides/tables.md.
#pragma once

#include "cli/session.h"

namespace strom::app {

// Returns the subcommand `undo` of `group`, for choose().
std::pair<CLI::App*, Command> add_undo_command(CLI::App& group);

}  // namespace strom::app
